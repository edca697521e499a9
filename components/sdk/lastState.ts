/** What the last run of the stack has left. The engine's functions for it are not documented. */
import { createRequire } from "node:module";
import type { InvokeResponse } from "@pulumi/pulumi/proto/provider_pb";
import type * as messages from "@pulumi/pulumi/proto/resource_pb";
import type * as structs from "google-protobuf/google/protobuf/struct_pb";
import { z } from "zod";
import { isUserResourceUrn, parseUrn } from "../../src/base/urn";
import { SECRET_SIGNATURE, WIRE_SIG_KEY } from "../../src/base/wire";
import { errorText } from "../../src/contract/errors";
import { isJsonMap } from "../../src/contract/json";
import type { JsonMap } from "../../src/contract/json";
import { muteRejections } from "./managed";
import * as pulumi from "./pulumi";
import { knownOutput } from "./registration";

const MESSAGES = "@pulumi/pulumi/proto/resource_pb";
const answer = z.object({ outputs: z.record(z.string(), z.unknown()) });
let references = 0;

export function asPulumiSecret(value: string): Record<string, string> {
  return { [WIRE_SIG_KEY]: SECRET_SIGNATURE, value };
}

/** An answer of the engine, with the plain values of its secrets. */
export function unwrapPulumiSecrets(map: unknown): JsonMap {
  const open = (_: string, one: unknown): unknown =>
    isJsonMap(one) && WIRE_SIG_KEY in one ? one["value"] : one;
  const plain: unknown = JSON.parse(JSON.stringify(map ?? {}), open);
  return isJsonMap(plain) ? plain : {};
}

/**
 * The type and the outputs of each resource, or else the stack outputs, if the engine does not list
 * the resources. Rejects with a RunError if neither can be read.
 */
export async function readLastStackState(): Promise<{
  resources: unknown[];
  outputs: Record<string, unknown>;
}> {
  const name = fullStackName();
  try {
    return { resources: await lastStateResources(), outputs: {} };
  } catch (error) {
    const fault = `the state of ${name} cannot be read: ${errorText(error)}`;
    // The public way is the second choice: it adds a resource to the stack, and knows less.
    const stack = muteRejections(new pulumi.StackReference(`last-run-${++references}`, { name }));
    if (!(await knownOutput(stack.name))) throw new pulumi.RunError(`${fault}; try again`);
    void pulumi.log.warn(`${fault}; its stack outputs are used instead`);
    return { resources: [], outputs: (await knownOutput(stack.outputs)) ?? {} };
  }
}

/** The engine loads the whole state for each question, so a run keeps the first answer. */
let kept: { monitor: unknown; resources: Record<string, unknown> } | undefined;

/** The type and the outputs of each resource. Rejects if the engine does not list them. */
export async function lastStateResources(): Promise<unknown[]> {
  return Object.values(await resourcesByUrn());
}

/** The URN of each resource. Undefined if the engine does not list them. */
export function stateUrns(): Promise<string[] | undefined> {
  return resourcesByUrn().then(Object.keys, () => undefined);
}

async function resourcesByUrn(): Promise<Record<string, unknown>> {
  const monitor = pulumi.getMonitor();
  if (kept === undefined || kept.monitor !== monitor) {
    kept = { monitor, resources: await readResources() };
  }
  return kept.resources;
}

async function readResources(): Promise<Record<string, unknown>> {
  const stackName = fullStackName();
  const found = await askEngine("pulumi:pulumi:readStackResourceOutputs", { stackName });
  const listed = answer.safeParse(found?.toJavaScript()).data;
  if (listed === undefined) throw new Error("the engine's answer has an unknown format");
  return listed.outputs;
}

/**
 * The plain outputs of the resources whose type begins with `prefix`. Empty if the engine does not
 * list the resources.
 */
export async function lastOutputsOfType(
  prefix: string,
  resources: Promise<unknown[]> = lastStateResources(),
): Promise<JsonMap[]> {
  const all = (await resources.catch((): unknown[] => [])).filter(isJsonMap);
  return all
    .filter(({ type }) => typeof type === "string" && type.startsWith(prefix))
    .map(({ outputs }) => unwrapPulumiSecrets(outputs));
}

/** The outputs of our objects of Kubernetes. A Kustomization of the user could pass for ours. */
export function lastOutputsOfOwnObjects(): Promise<JsonMap[]> {
  const own = resourcesByUrn().then((all) =>
    Object.entries(all).flatMap(([urn, resource]) => (isUserResourceUrn(urn) ? [] : [resource])),
  );
  return lastOutputsOfType("kubernetes:", own);
}

/** The plain outputs of the resources of the plugin `kubernetes`, by URN. */
export type StoredObjects = ReadonlyMap<string, JsonMap>;

/** As this run has found them. Undefined if the engine does not list the resources. */
export const lastStoredObjects = (): Promise<StoredObjects | undefined> =>
  resourcesByUrn().then(selectObjects, () => undefined);

/** The same after the steps of this run so far, because the engine saves the state after each. */
export const readStoredObjects = (): Promise<StoredObjects | undefined> =>
  readResources().then(selectObjects, () => undefined);

function selectObjects(resources: Record<string, unknown>): StoredObjects {
  const objects = new Map<string, JsonMap>();
  for (const [urn, resource] of Object.entries(resources)) {
    if (!isJsonMap(resource) || !parseUrn(urn).type.startsWith("kubernetes:")) continue;
    objects.set(urn, unwrapPulumiSecrets(resource["outputs"]));
  }
  return objects;
}

/**
 * Registers the outputs of the last run, until the program has its own. If a step fails, the engine
 * ends before it gets those. It then keeps the old outputs in the state, but prints them all as
 * removed. The engine uses the last registration of a run.
 *
 * An empty map would not do: after Ctrl-C the engine stores what was registered, and the kubeconfig
 * would be lost. Never rejects, because only the display depends on it.
 */
export async function keepLastStackOutputs(): Promise<void> {
  // A program that does not wait for `run` has registered its outputs already.
  const program = { hasOutputs: false };
  try {
    const stack = pulumi.getStackResource();
    if (stack === undefined) return;
    pulumi.recover(stack.outputs, () => ({})).apply(() => (program.hasOutputs = true));
    const name = fullStackName();
    const found = await askEngine(
      "pulumi:pulumi:readStackOutputs",
      { name },
      { keepsReferences: true },
    );
    // Secrets keep their marks, because the values are not decoded.
    const outputs = found?.getFieldsMap().get("outputs")?.getStructValue();
    const urn = await knownOutput(stack.urn);
    const monitor = pulumi.getMonitor();
    if (!outputs || !urn || !monitor || program.hasOutputs) return;
    const { RegisterResourceOutputsRequest } = pulumi.requireLazily<typeof messages>(MESSAGES);
    const request = new RegisterResourceOutputsRequest().setUrn(urn).setOutputs(outputs);
    await new Promise<void>((resolve, reject) => {
      monitor.registerResourceOutputs(request, (error) => (error ? reject(error) : resolve()));
    });
  } catch (error) {
    void pulumi.log.debug(`the last stack outputs were not registered: ${errorText(error)}`);
  }
}

/** The SDK's mocks have no organization by default. */
function fullStackName(): string {
  try {
    return `${pulumi.getOrganization()}/${pulumi.getProject()}/${pulumi.getStack()}`;
  } catch {
    return pulumi.getStack();
  }
}

/**
 * Calls a function of the engine, and returns its answer as it was sent. The SDK's `invoke` would
 * construct each resource that an output refers to, which fails before this run has registered it.
 * `provider`: the reference of the provider that has the function.
 */
export async function askEngine(
  token: string,
  args: Record<string, structs.JavaScriptValue>,
  { keepsReferences = false, provider = "" } = {},
): Promise<structs.Struct | undefined> {
  // The SDK's copy, which is loaded already. An import would add a second one to the bundle.
  const load: (id: string) => typeof structs = createRequire(require.resolve("@pulumi/pulumi"));
  const { Struct } = load("google-protobuf/google/protobuf/struct_pb");
  const { ResourceInvokeRequest } = pulumi.requireLazily<typeof messages>(MESSAGES);
  const request = new ResourceInvokeRequest().setTok(token).setProvider(provider);
  request.setArgs(Struct.fromJavaScript(args)).setAcceptresources(keepsReferences);
  const response = await new Promise<InvokeResponse>((resolve, reject) => {
    const monitor = pulumi.getMonitor();
    if (monitor === undefined) throw new Error("Pulumi does not run this program");
    monitor.invoke(request, (error, result) => (error ? reject(error) : resolve(result)));
  });
  return response.getReturn();
}
