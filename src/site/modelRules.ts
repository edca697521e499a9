/**
 * Checks a model that a program may have changed, with the rules of the site file for references
 * and collisions. The provider checks single values. Pure.
 */
import { checkFixedAddresses, checkRangeIsFree } from "./cluster/loadBalancer";
import { checkClusterOverlaps, checkHasController } from "./cluster/rules";
import { checkVirtualIpIsFree } from "./cluster/virtualIp";
import { checkIsWorker } from "./gitops/rules";
import type { SiteModel } from "./model";
import { checkForwardedPorts, checkHostInterfaces } from "./network/hostRules";
import { modelValue, outlineOfModel } from "./outline";
import type { HypervisorOutline, SiteOutline } from "./outline";
import type { Issue, Path } from "./parse/issues";
import { NULL_CURSOR } from "./parse/place";
import type { Cursor } from "./parse/place";
import { checkNameExists } from "./parse/value";
import { checkSiteIdentities } from "./rules";
import { checkVmMove } from "./vm/move";

type AddOns = readonly { name: string; node?: string }[];

/** All issues of the model. `addOns`: those that the program installs. */
export function checkSiteModel(model: SiteModel, addOns: AddOns = []): Issue[] {
  const repeated = checkNames(model);
  // The other issues would not say which of the two entries they mean.
  if (repeated.length > 0) return repeated;
  const site = outlineOfModel(model);
  return [
    ...checkPlacements(site),
    ...checkSiteIdentities(site),
    ...site.hypervisors.flatMap((host) => [...checkHostInterfaces(host), ...checkPorts(host)]),
    ...checkCluster(site, addOns),
  ];
}

/** A site file has maps, whose keys are unique. A model has lists. */
function checkNames({ hypervisors, vms }: SiteModel): Issue[] {
  const nameOf = ({ name }: { name: string }): string => name;
  const tagOf = ({ tag }: { tag: string }): string => tag;
  return [
    ...findRepeated(["hypervisors"], hypervisors.map(nameOf)),
    ...findRepeated(["vms"], vms.map(nameOf)),
    ...vms.flatMap(({ name, volumes, shares }) => [
      ...findRepeated(["vms", name, "volumes"], volumes.map(nameOf)),
      ...findRepeated(["vms", name, "shares"], shares.map(tagOf)),
    ]),
  ];
}

function findRepeated(path: Path, names: readonly string[]): Issue[] {
  const remedy = "give each its own name";
  return names
    .filter((name, index) => names.indexOf(name) < index)
    .map((name) => ({ path, code: "not-unique", what: `has ${name} twice`, remedy }));
}

const mapByName = (all: readonly { name: string }[] = []): Cursor =>
  NULL_CURSOR.with(Object.fromEntries(all.map((one) => [one.name, one])));

/** Checks the hypervisor of each VM, its network there, and the hypervisor that it leaves. */
function checkPlacements({ hypervisors, vms }: SiteOutline): Issue[] {
  const hosts = mapByName(hypervisors);
  return vms.flatMap((vm) => {
    const host = hypervisors.find(({ name }) => name === vm.hypervisor.value);
    if (host === undefined) {
      const value = String(vm.hypervisor.value);
      return checkNameExists({ ...vm.hypervisor, value }, "hypervisor", hosts);
    }
    const network = modelValue(vm.card?.network?.name, "vms", vm.name, "card", "network");
    const ofNetwork = checkNameExists(network, "network", mapByName(host.networks));
    return [
      ...ofNetwork.map((one) => ({ ...one, what: `${one.what} on ${host.name}` })),
      ...checkVmMove(hypervisors, vm),
    ];
  });
}

function checkPorts(host: HypervisorOutline): Issue[] {
  const forwarded = (host.networks ?? []).flatMap(({ name, forward }) =>
    forward.map((one, index) => {
      return { ...one, path: [...host.origin.path, "networks", name, "forward", index, "port"] };
    }),
  );
  return checkForwardedPorts(host, forwarded);
}

function checkCluster(site: SiteOutline, addOns: AddOns): Issue[] {
  const { cluster } = site;
  if (cluster === undefined) return [];
  const { loadBalancer } = cluster;
  return [
    ...checkHasController(site, cluster),
    ...checkVirtualIpIsFree(site, cluster),
    ...(loadBalancer ? checkRangeIsFree(site, cluster, loadBalancer) : []),
    ...(loadBalancer ? checkFixedAddresses(loadBalancer) : []),
    ...checkClusterOverlaps(site, cluster),
    ...addOns.flatMap(({ name, node }) =>
      checkIsWorker(site, modelValue(node, "gitOps", "seeds", name, "node")),
    ),
  ];
}
