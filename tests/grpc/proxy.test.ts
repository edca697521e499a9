/** grpc-js uses the proxy of the environment also for connections to this machine. */
import * as grpc from "@grpc/grpc-js";
import { EngineClient } from "@pulumi/pulumi/proto/engine_grpc_pb";
import { LogRequest } from "@pulumi/pulumi/proto/engine_pb";
import { documented } from "../troubleshooting";
import { startEngine } from "./engine";
import { configOf, hypervisor } from "./inputs";
import { ProviderProcess } from "./providerProcess";
import { healthyFacts, keyPair, startScriptedHost } from "./scriptedHost";

/** Nothing listens there. */
const PROXY = { grpc_proxy: "http://127.0.0.1:1", no_grpc_proxy: "example.org" };

test("the provider logs to the engine without the proxy", async () => {
  const operator = keyPair();
  const host = await startScriptedHost(operator.publicKey);
  const provider = await ProviderProcess.start(PROXY);
  try {
    host.facts = healthyFacts().filter((line) => !line.startsWith("kvm"));
    await provider.configure(configOf(host, operator));
    const wanted = { ...hypervisor, checks: { kvm: "warn" } };
    await provider.create("Hypervisor", (await provider.check("Hypervisor", wanted)).inputs);
    await provider.logged("neither vmx nor svm");
  } finally {
    await provider.stop();
    await host.stop();
  }
});

test("a client with default options fails, as the program's SDK does", async () => {
  // The client logs each attempt to connect, also one that ends after the test.
  grpc.setLogVerbosity(grpc.logVerbosity.NONE);
  const engine = await startEngine();
  const before = process.env;
  process.env = { ...before, ...PROXY };
  const client = new EngineClient(`127.0.0.1:${engine.port}`, grpc.credentials.createInsecure());
  process.env = before;
  const error = await new Promise<grpc.ServiceError | null>((resolve) => {
    client.log(new LogRequest(), resolve);
  });
  client.close();
  engine.server.forceShutdown();
  expect(error?.message).toMatch(documented("proxy for Pulumi itself"));
});
