/**
 * Pulumi's SDK connects to the engine at 127.0.0.1. Its library grpc-js uses the shell's proxy for
 * that too, unless an exception matches exactly (http_proxy.ts). Pure.
 */
import { isInIPv4Cidr } from "../../contract/ip";

export const ENGINE_ADDRESS = "127.0.0.1";

function grpcExceptions(environment: NodeJS.ProcessEnv): string[] {
  const text = environment["no_grpc_proxy"] || environment["no_proxy"];
  return text ? text.split(",") : [];
}

/** The variable whose proxy would get the connections to the engine, if any. */
export function findEngineProxy(environment: NodeJS.ProcessEnv): string | undefined {
  const name = ["grpc_proxy", "https_proxy", "http_proxy"].find((one) => environment[one]);
  if (name === undefined || environment[name]?.startsWith("http:") !== true) return undefined;
  const isExcepted = grpcExceptions(environment).some(
    (one) => ENGINE_ADDRESS.endsWith(one) || isInIPv4Cidr(ENGINE_ADDRESS, one),
  );
  return isExcepted ? undefined : name;
}

/** The environment, with an exception for the engine if it needs one. */
export function withoutEngineProxy(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (findEngineProxy(environment) === undefined) return environment;
  return { ...environment, no_grpc_proxy: [...grpcExceptions(environment), ENGINE_ADDRESS].join() };
}
