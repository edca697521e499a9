/** Asks a plugin of Pulumi for its version. Plugins have no option that prints it. */
import { createInterface } from "node:readline";
import * as grpc from "@grpc/grpc-js";
import { ResourceProviderService } from "@pulumi/pulumi/proto/provider_grpc_pb";
import { startProgram } from "../../../base/process";

const TIMEOUT_MS = 30_000;

/** Returns a version such as `4.34.2`. Undefined if the plugin does not start or answer. */
export async function readPluginVersion(file: string): Promise<string | undefined> {
  const { child, finished } = startProgram(file, [], { output: "duplex", timeoutMs: TIMEOUT_MS });
  finished.catch(() => undefined);
  try {
    if (child.stdout === null) return undefined;
    // The first line is the port on which it listens.
    for await (const port of createInterface(child.stdout)) {
      return /^\d+$/.test(port) ? await versionAt(port) : undefined;
    }
    return undefined;
  } finally {
    child.kill("SIGKILL");
  }
}

function versionAt(port: string): Promise<string | undefined> {
  const options = { "grpc.enable_http_proxy": 0 };
  const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), options);
  const { path, responseDeserialize } = ResourceProviderService.getPluginInfo;
  const empty = (): Buffer => Buffer.alloc(0);
  return new Promise((resolve) => {
    client.makeUnaryRequest(path, empty, responseDeserialize, {}, (_error, info) => {
      client.close();
      resolve(/\d+(\.\d+)+/.exec(info?.getVersion() ?? "")?.[0]);
    });
  });
}
