/** The resources that the program has constructed. The engine deletes all others of the state. */
import { parseUrn } from "../../src/base/urn";
import * as pulumi from "./pulumi";

/** `TYPE NAME` of each resource. Tests run several programs, each with its own monitor. */
let declared: { monitor?: unknown; names: Set<string> } = { names: new Set() };

/** Notes a resource, also under its former names. */
export function noteResource(type: string, name: string, opts: pulumi.ResourceOptions = {}): void {
  const monitor = pulumi.getMonitor();
  if (declared.monitor !== monitor) declared = { monitor, names: new Set() };
  const former = (opts.aliases ?? []).map(
    (one) => typeof one === "object" && "name" in one && one.name,
  );
  for (const one of [name, ...former]) {
    if (typeof one === "string") declared.names.add(`${type} ${one}`);
  }
}

/** Also notes the resources of other providers, from now on. */
export function noteFurtherResources(): void {
  if (pulumi.getStackResource() === undefined) return;
  pulumi.registerStackTransformation(({ type, name, opts }) => {
    noteResource(type, name, opts);
    return undefined;
  });
}

export function isResourceDeclared(urn: string): boolean {
  const { type, name } = parseUrn(urn);
  return declared.names.has(`${type} ${name}`);
}
