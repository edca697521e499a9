/** Registers the hypervisors and the VMs of a `Site`. site.ts describes their order. */
import { FORGOTTEN_HOST_REMEDY } from "../src/base/remedies";
import { isWorker } from "../src/contract/names";
import { requireSystem } from "../src/evaluation/evaluate";
import type { HypervisorModel, VmModel } from "../src/site/model";
import { HypervisorHost } from "./hypervisorHost";
import { siteLifetime } from "./lifetime";
import { MicroVm } from "./microVm";
import { closedPodNetworks } from "./podFirewall";
import * as pulumi from "./sdk/pulumi";
import { awaitRegistrations } from "./sdk/registration";
import type { SiteArgs } from "./siteInputs";

export interface RegisteredHosts {
  hosts: ReadonlyMap<string, HypervisorHost>;
  machines: ReadonlyMap<string, MicroVm>;
}

/**
 * Registers the hypervisors, and the volumes and closures of their VMs. `joined` resolves after all
 * members of the cluster have been updated.
 */
export function registerHosts(
  { model, built, gitOps, guestKeys = {} }: SiteArgs,
  joined: Promise<pulumi.Resource[]>,
  options: pulumi.ComponentResourceOptions,
): RegisteredHosts {
  const hosts = new Map<string, HypervisorHost>();
  const machines = new Map<string, MicroVm>();
  const cluster = model.cluster?.name;
  const claimed = {
    cluster,
    serviceAddresses: model.cluster?.loadBalancer?.range,
    virtualIp: model.cluster?.virtualIp?.address,
  };
  for (const hypervisor of model.hypervisors) {
    const vms = model.vms.filter((vm) => vm.hypervisor === hypervisor.name);
    if (hypervisor.forget) {
      void pulumi.log.warn(forgotten(hypervisor, vms), options.parent);
      continue;
    }
    const system = hypervisor.system && requireSystem(built.hypervisors, hypervisor.name);
    const runners = vms.map((vm) => requireSystem(built.machines, vm.name).runner.drvPath);
    const leavingVms = model.vms.filter((vm) => vm.movedFrom === hypervisor.name);
    const hasMembers =
      cluster !== undefined && [...vms, ...leavingVms].some(({ role }) => role !== undefined);
    const members = hasMembers ? joined : undefined;
    const host = new HypervisorHost(
      hypervisor.name,
      {
        hypervisor,
        vms,
        leavingVms,
        runners,
        system,
        members,
        ...claimed,
        lifetime: siteLifetime(model, vms),
      },
      options,
    );
    hosts.set(hypervisor.name, host);
  }
  const releases = gitOps?.seeds.flatMap((seed) => seed.releases.map(({ release }) => release));
  const closed = closedPodNetworks(model, releases ?? []);
  for (const hypervisor of model.hypervisors) {
    const host = hosts.get(hypervisor.name);
    if (host === undefined) continue;
    for (const vm of model.vms.filter((one) => one.hypervisor === hypervisor.name)) {
      const formerHost = hosts.get(vm.movedFrom ?? "");
      const machine = requireSystem(built.machines, vm.name);
      const ofSite = { cluster, operatorKeys: model.operatorKeys, mirrors: model.cluster?.mirrors };
      const closedNetworks = isWorker(vm.role) && closed.length > 0 ? closed : undefined;
      const args = { vm, hypervisor, host, machine, closedNetworks, ...ofSite };
      const guestKey = Object.hasOwn(guestKeys, vm.name) ? guestKeys[vm.name] : undefined;
      machines.set(vm.name, new MicroVm(vm.name, { ...args, formerHost, guestKey }, options));
    }
  }
  return { hosts, machines };
}

/** All closures are built and copied before the first VM changes. */
export function registerVms(machines: ReadonlyMap<string, MicroVm>): void {
  const all = [...machines.values()];
  const ready = awaitRegistrations(all.map(({ closure }) => closure));
  for (const machine of all) machine.register(ready);
}

/**
 * The warning for a hypervisor with `forget: true`. Its resources are not registered, so the engine
 * deletes them, and the provider removes them only from the state. The engine does not call the
 * provider for deletions in a preview, so the program lists what remains on the host.
 */
function forgotten({ name }: HypervisorModel, vms: VmModel[]): string {
  const machines = vms.map((vm) => `${vm.name} (${vm.ip})`);
  const images = vms.flatMap((vm) => vm.volumes.map(({ image }) => image));
  const left = (what: string, all: string[]): string[] =>
    all.length === 0 ? [] : [`${what} ${all.join(", ")}`];
  const all = [...left("VMs", machines), ...left("images", images)].join("; ");
  const host = `${name}: forget is true: its resources leave the state, and it is not contacted.`;
  if (all === "") return host;
  return (
    `${host} If it still runs, this stays on it: ${all}. ` +
    `Keep it switched off while other VMs use these addresses.\n  ${FORGOTTEN_HOST_REMEDY}`
  );
}
