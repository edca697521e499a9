/** Reads the stack's last state through the engine. */
import { createRequire } from "node:module";
import { ResourceInvokeRequest } from "@pulumi/pulumi/proto/resource_pb";
import type { InvokeResponse } from "@pulumi/pulumi/proto/provider_pb";
import type * as structs from "google-protobuf/google/protobuf/struct_pb";
import * as pulumi from "./pulumi";

/** The SDK's mocks have no organization by default. */
export function fullStackName(): string {
  try {
    return `${pulumi.getOrganization()}/${pulumi.getProject()}/${pulumi.getStack()}`;
  } catch {
    return pulumi.getStack();
  }
}

/**
 * Calls a function of the engine, and returns its answer as it was sent. The SDK's `invoke` would
 * construct each resource that an output refers to, which fails before this run has registered it.
 */
export async function askEngine(
  token: string,
  args: Record<string, string>,
  { keepsReferences = false } = {},
): Promise<structs.Struct | undefined> {
  // The SDK's copy, which is loaded already. An import would add a second one to the bundle.
  const load: (id: string) => typeof structs = createRequire(require.resolve("@pulumi/pulumi"));
  const { Struct } = load("google-protobuf/google/protobuf/struct_pb");
  const request = new ResourceInvokeRequest();
  request.setTok(token);
  request.setArgs(Struct.fromJavaScript(args));
  request.setAcceptresources(keepsReferences);
  const response = await new Promise<InvokeResponse>((resolve, reject) => {
    const monitor = pulumi.getMonitor();
    if (monitor === undefined) throw new Error("Pulumi does not run this program");
    monitor.invoke(request, (error, result) => (error ? reject(error) : resolve(result)));
  });
  return response.getReturn();
}
