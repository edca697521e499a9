/** What the site file has and the stack lacks, and the reverse, for `status`. Pure. */
import { z } from "zod";
import { parseUrn } from "../../../base/urn";
import { COMPONENT_PREFIX } from "../../../contract/components";
import { shortList } from "../../../contract/plural";
import type { ResourceType } from "../../../contract/resources";
import type { SiteModel } from "../../../site/model";
import { siteTraits } from "../../../site/traits";
import { isResource } from "../../pulumi/resources";
import type { StackState } from "../../stack/state";
import type { VmStatus } from "./observedStack";

const MAX_NAMES = 12;

/**
 * One sentence for each kind of difference. Empty if the stack has all of the site. `digests`:
 * those of the site file now, in each format. They find the edits that have no sentence.
 */
export function describeUnappliedEdits(
  site: SiteModel,
  digests: readonly string[],
  { resources, declared = [] }: Pick<StackState, "resources" | "declared">,
  vms: readonly VmStatus[],
): string[] {
  const sites = declared.filter(({ type }) => type === `${COMPONENT_PREFIX}Site`);
  // The stack's site file is at most a part of a program with several sites.
  if (sites.length > 1 || (sites.length === 0 && resources.length > 0)) return [];
  const namesOf = (type: ResourceType): string[] =>
    resources.filter((one) => isResource(one, type)).map(({ urn }) => parseUrn(urn).name);
  if (!siteTraits(site).hasMachines && resources.length === 0) return [];
  const hosts = site.hypervisors.filter(({ forget }) => !forget).map(({ name }) => name);
  const wanted = site.vms.filter(({ hypervisor }) => hosts.includes(hypervisor));
  const names = wanted.map(({ name }) => name);
  const members = wanted.filter(({ role }) => role !== undefined).map(({ name }) => name);
  const existing = vms.map(({ name }) => name);
  const hasCluster = namesOf("K0sCluster").length > 0;
  const hasFlux = resources.some((one) => isResource(one, "FluxHandOver", "FluxWatch"));
  const lacksSeed = (seed: string): boolean =>
    !namesOf("Seed").some((one) => one.startsWith(`${seed}-`));
  const missing = [
    ...named("VM", without(names, existing)),
    ...named("host", resources.length === 0 ? [] : without(hosts, namesOf("Hypervisor"))),
    ...(site.cluster !== undefined && !hasCluster ? ["the cluster"] : []),
    ...named(
      "member",
      site.cluster !== undefined && hasCluster ? without(members, namesOf("K0sNode")) : [],
    ),
    ...named("add-on", (site.gitOps?.seeds ?? []).map(({ name }) => name).filter(lacksSeed)),
    ...(site.gitOps?.flux !== undefined && !hasFlux ? ["Flux"] : []),
  ];
  const extra = [
    ...named("VM", without(existing, names)),
    ...(site.cluster === undefined && hasCluster ? ["the cluster"] : []),
  ];
  const resized = wanted.filter((vm) => isResized(vm, vms)).map(({ name }) => name);
  const found = [
    ...sentence("In the site, but not created", missing),
    ...sentence("Not in the site, but not removed", extra),
    ...sentence("With another size in the site", named("VM", resized)),
  ];
  const recorded = z.object({ siteDigest: z.string() }).safeParse(sites[0]?.outputs)
    .data?.siteDigest;
  const isEdited = recorded !== undefined && !digests.includes(recorded);
  return found.length === 0 && isEdited ? ["The site file has changed since the last up"] : found;
}

function isResized(
  { name, vcpu, memoryMiB }: SiteModel["vms"][number],
  vms: readonly VmStatus[],
): boolean {
  const now = vms.find((one) => one.name === name);
  return (now?.vcpu ?? vcpu) !== vcpu || (now?.memoryMiB ?? memoryMiB) !== memoryMiB;
}

const without = (all: readonly string[], others: readonly string[]): string[] =>
  all.filter((one) => !others.includes(one));

/** `VMs kc1, kw1`. */
const named = (noun: string, names: readonly string[]): string[] =>
  names.length === 0
    ? []
    : [`${noun}${names.length > 1 ? "s" : ""} ${shortList(MAX_NAMES, names)}`];

const sentence = (start: string, parts: readonly string[]): string[] =>
  parts.length === 0 ? [] : [`${start}: ${parts.join("; ")}`];
