/**
 * What the site and the evaluation say about a VM. `MicroVm` applies it, and `K0sNode` does so for
 * a member that has joined. `Hypervisor` checks what the VM uses.
 */
import { isWorker } from "../src/contract/names";
import type { Inputs as HypervisorInputs } from "../src/contract/resources/hypervisor";
import type { HostLinks } from "../src/contract/resources/hypervisor";
import type { MemberVmInputs, VmWants } from "../src/contract/resources/vm";
import type { AllKeysStated } from "./sdk/managed";
import type { HypervisorModel, VmModel } from "../src/site/model";
import type { Machine } from "../src/evaluation/evaluate";

export interface VmInputSources {
  vm: VmModel;
  hypervisor: HypervisorModel;
  machine: Machine;
  /** `ssh.operatorKeys` of the site. Without them, a lock-out is not detected. */
  operatorKeys?: readonly string[] | undefined;
  /** `cluster.mirrors` of the site, for the preview. */
  mirrors?: Readonly<Record<string, readonly string[]>> | undefined;
}

export function buildVmInputs({
  vm,
  hypervisor,
  machine,
  operatorKeys,
  mirrors,
}: VmInputSources): AllKeysStated<Omit<MemberVmInputs, "startTimeoutSeconds">> {
  return {
    runner: machine.runner.outPath,
    bridge: hypervisor.checks.bridge === "off" || vm.card?.network ? undefined : hypervisor.bridge,
    mac: vm.mac,
    card: vm.card,
    vsockCid: vm.vsockCid,
    addressCheck: hypervisor.checks.address,
    shareSources: vm.shares.map(({ source }) => source),
    operatorKeys: operatorKeys && [...operatorKeys],
    pciDevices: vm.pciDevices,
    vhost: vm.vhost,
    running: vm.running,
    restart: vm.restart,
    hardware: machine.hardware,
    hardwareParts: hardwareParts(vm),
    mirrors: mirrors && isWorker(vm.role) ? mirrorTexts(mirrors) : undefined,
    closureInfo: machine.closureInfo.outPath,
    liveSwitch: machine.liveSwitch,
    updatePolicy: vm.updatePolicy,
    switchTimeoutSeconds: vm.switchTimeoutSeconds,
  };
}

const mirrorTexts = (mirrors: Record<string, readonly string[]>): Record<string, string> =>
  Object.fromEntries(Object.entries(mirrors).map(([name, urls]) => [name, urls.join(" or ")]));

/**
 * The parts of the VMM's configuration that come from the site. Others, such as the kernel, come
 * from the flake.
 */
function hardwareParts(vm: VmModel): Record<string, string> {
  const none = (text: string): string => (text === "" ? "none" : text);
  return {
    vcpu: String(vm.vcpu),
    memory: `${vm.memoryMiB} MiB`,
    mac: vm.mac,
    ...(vm.card?.network && {
      network: `${vm.card.network.name} (${vm.card.addresses.join(", ")})`,
    }),
    vsockCid: String(vm.vsockCid ?? "none"),
    volumes: none(vm.volumes.map(({ name, image }) => `${name} (${image})`).join(", ")),
    shares: none(vm.shares.map(({ tag, source }) => `${tag} (${source})`).join(", ")),
    ...(vm.writableStore && { writableStore: "true" }),
    ...(vm.pciDevices && { pciDevices: vm.pciDevices.join(", ") }),
  };
}

/**
 * The resources that a VM uses on its host. On a shared host, other stacks compare them with their
 * own VMs.
 */
export function vmHostWants(vm: VmModel): VmWants {
  const { name, memoryMiB, ip, mac, card, vsockCid, volumes, pciDevices } = vm;
  const images = volumes.map(({ image, sizeMiB }) => ({ image, sizeMiB }));
  const optional = {
    ...(vm.stopsWithCluster && { freesMemory: true }),
    ...(card && { card }),
    ...(vsockCid !== undefined && { vsockCid }),
    ...(pciDevices && { pciDevices }),
  };
  return { name, memoryMiB, ip, mac, ...optional, volumes: images };
}

/** The inputs of `Hypervisor` that describe its networks. */
export function hostLinks({ nic, bridge, lacksLan, bonds, networks }: HypervisorModel): HostLinks {
  return {
    bridge: lacksLan === true ? "" : bridge,
    nic,
    bonds: bonds && Object.fromEntries(bonds.map(({ name, nics }) => [name, nics])),
    networks,
  };
}

/** The inputs from which the checks of a host's memory and disk are made. */
export function hostCapacityInputs(
  { shared, memoryMiB, reserveMiB }: HypervisorModel,
  vms: readonly VmModel[],
): Pick<HypervisorInputs, "shared" | "wants" | "memoryLimitMiB" | "reserveMiB" | "renamedVms"> {
  const renames = vms.flatMap(({ name, renamedFrom }) =>
    renamedFrom === undefined ? [] : [[name, renamedFrom] as const],
  );
  return {
    shared,
    wants: vms.map(vmHostWants),
    memoryLimitMiB: memoryMiB,
    reserveMiB,
    renamedVms: Object.fromEntries(renames),
  };
}
