/**
 * Takes what is lost out of Pulumi's state. An `up` would remove it last, and refuses to give a VM
 * another host. Pure: the functions work on the text of `pulumi stack export`, whose secrets stay
 * encrypted.
 */
import { z } from "zod";
import { parseJson } from "../../../contract/json";
import type { ResourceType } from "../../../contract/resources";
import { isResource, ownResourceType } from "../../../commands/pulumi/resources";
import type { ResourceProperty } from "../../../commands/pulumi/resources";

const PROVIDER = "pulumi:providers:microvm";
const OF_MACHINES: readonly ResourceType[] = [
  "Hypervisor",
  "HypervisorReboot",
  "NixosSystem",
  "NixClosure",
  "Volume",
  "MicroVm",
];

const values = z.record(z.string(), z.unknown());
const urns = z.array(z.string());
const resourceSchema = z.looseObject({
  urn: z.string(),
  type: z.string(),
  custom: z.boolean().optional(),
  inputs: values.optional(),
  outputs: values.optional(),
  parent: z.string().optional(),
  provider: z.string().optional(),
  deletedWith: z.string().optional(),
  dependencies: urns.optional(),
  propertyDependencies: z.record(z.string(), urns.nullable()).optional(),
});
type Resource = z.infer<typeof resourceSchema>;
const exportSchema = z.looseObject({
  deployment: z.looseObject({ resources: z.array(resourceSchema).nullish() }),
});

export interface StateRepair {
  lostHosts: readonly string[];
  /** An older state can have a lost VM on a host that has survived. */
  lostVms: readonly string[];
  /** Also removes the cluster, and all that is in it. */
  endsCluster: boolean;
  /** The provider's inputs for the site as it is now. A refresh takes them from the state. */
  hosts: string;
  cluster: string | undefined;
}

const ownKind = (one: Resource): ResourceType | undefined =>
  one.custom ? ownResourceType(one) : undefined;
const inputText = ({ inputs }: Resource, key: ResourceProperty | "hosts"): string => {
  const value = inputs?.[key];
  return typeof value === "string" ? value : "";
};
const parseHosts = (text: string): object => values.safeParse(parseJson(text)).data ?? {};

export function withoutLostResources(exported: string, repair: StateRepair): string {
  const state = exportSchema.parse(JSON.parse(exported));
  const all = state.deployment.resources ?? [];
  const removed = new Set<string>();
  // The state lists a resource after its provider and its dependencies.
  for (const one of all) if (isLost(one, repair, removed)) removed.add(one.urn);
  const stays = (urn: string): boolean => !removed.has(urn);
  const resources = all.filter(({ urn }) => stays(urn));
  for (const one of resources) {
    while (one.parent !== undefined && !stays(one.parent)) {
      one.parent = all.find(({ urn }) => urn === one.parent)?.parent;
    }
    if (!stays(one.deletedWith ?? "")) delete one.deletedWith;
    one.dependencies = one.dependencies?.filter(stays);
    const { propertyDependencies = {} } = one;
    for (const [key, used] of Object.entries(propertyDependencies)) {
      propertyDependencies[key] = used?.filter(stays) ?? null;
    }
    if (one.type === PROVIDER) renewProvider(one, repair);
  }
  return JSON.stringify({ ...state, deployment: { ...state.deployment, resources } });
}

function isLost(one: Resource, repair: StateRepair, removed: ReadonlySet<string>): boolean {
  const kind = ownKind(one);
  if (kind === undefined) {
    if (removed.has(one.provider?.replace(/::[^:]*$/, "") ?? "")) return true;
    // The provider of another cluster does not depend on ours.
    const isOfCluster = (urn: string): boolean =>
      removed.has(urn) && isResource({ urn }, "K0sCluster");
    return one.type === "pulumi:providers:kubernetes" && (one.dependencies ?? []).some(isOfCluster);
  }
  if (repair.endsCluster && !OF_MACHINES.includes(kind)) return true;
  if (repair.lostHosts.includes(inputText(one, "host"))) return true;
  const vm = inputText(one, kind === "Volume" ? "vm" : "name");
  return (
    isResource(one, "Volume", "NixClosure", "MicroVm", "K0sNode") && repair.lostVms.includes(vm)
  );
}

/** Leaves the provider of another Site as it is. */
function renewProvider(provider: Resource, { hosts, cluster }: StateRepair): void {
  const before = parseHosts(inputText(provider, "hosts"));
  const now = parseHosts(hosts);
  if (!Object.keys(now).some((name) => name in before)) return;
  const renewed = {
    hosts: JSON.stringify({ ...before, ...now }),
    ...(inputText(provider, "cluster") !== "" && cluster !== undefined && { cluster }),
  };
  provider.inputs = { ...provider.inputs, ...renewed };
  provider.outputs = { ...provider.outputs, ...renewed };
}

/** The URNs that a run must leave alone which only creates or starts these VMs. */
export function listUrnsBesideVms(
  exported: string,
  vms: readonly { name: string; host: string }[],
): string[] {
  const isNeeded = (one: Resource): boolean => {
    if (one.type === "pulumi:pulumi:Stack") return true;
    if (one.type === PROVIDER) {
      return vms.some(({ host }) => host in parseHosts(inputText(one, "hosts")));
    }
    const kind = ownKind(one);
    const there = vms.filter(({ host }) => host === inputText(one, "host"));
    if (kind === "Hypervisor" || kind === "NixosSystem") return there.length > 0;
    const vm = inputText(one, kind === "Volume" ? "vm" : "name");
    return (
      kind !== undefined && OF_MACHINES.includes(kind) && there.some(({ name }) => name === vm)
    );
  };
  const all = exportSchema.parse(JSON.parse(exported)).deployment.resources ?? [];
  return all.filter((one) => !isNeeded(one)).map(({ urn }) => urn);
}
