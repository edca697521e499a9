/** Takes Gitea to another worker while the hypervisor of its own is forgotten. */
import { isWorker } from "../../src/contract/names";
import { textAt } from "../../src/gitops/tree/json";
import type { SiteModel, VmModel } from "../../src/site/model";
import { lastOutputsOfType } from "../sdk/lastState";
import * as pulumi from "../sdk/pulumi";

type Machines = Pick<SiteModel, "hypervisors" | "vms">;

const hostHas = ({ hypervisors }: Machines, vm: VmModel, key: "forget" | "maintenance"): boolean =>
  hypervisors.some((one) => one.name === vm.hypervisor && one[key]);

/** The seed with a worker that exists, if there is one. Warns if that is not the named one. */
export async function withLiveGiteaWorker<Seed extends { node?: string }>(
  seed: Seed,
  site: Machines,
): Promise<Seed> {
  const named = site.vms.find(({ name }) => name === seed.node);
  if (named === undefined || !hostHas(site, named, "forget")) return seed;
  const pushes = await lastOutputsOfType("microvm:index:GitSeed");
  const nodes = pushes.map((one) => textAt(one, "node"));
  const node = chooseGiteaWorker(site, nodes);
  const remedy =
    node === undefined
      ? "Gitea stays down until the site has a running worker without taints."
      : `Meanwhile, Gitea runs on ${node}. To keep it there, set the key to ${node}.`;
  const what = `gitops.seeds.gitea.node is ${named.name}, whose hypervisor is forgotten`;
  void pulumi.log.warn(`${what}\n  ${remedy}`);
  return { ...seed, node: node ?? named.name };
}

/**
 * Keeps the node of the last run even if it is down, because each move gives Gitea an empty volume.
 * Otherwise, takes the first worker that runs and has no taint against it. Pure.
 */
function chooseGiteaWorker(site: Machines, lastNodes: readonly string[]): string | undefined {
  const workers = site.vms.filter((vm) => isWorker(vm.role) && !hostHas(site, vm, "forget"));
  const takesPods = (vm: VmModel): boolean =>
    vm.running &&
    !hostHas(site, vm, "maintenance") &&
    vm.taints.every(({ effect }) => effect === "PreferNoSchedule");
  return (workers.find((vm) => lastNodes.includes(vm.hostName)) ?? workers.find(takesPods))?.name;
}
