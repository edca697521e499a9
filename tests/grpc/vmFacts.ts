/** Facts of a host with VMs in a given state, and of a guest. */
import { makeOwnershipRecord, ownershipRecordPrefix } from "../../src/base/ownership";
import { storePath } from "./inputs";
import { urn as urnOf } from "./providerProcess";
import { healthyFacts } from "./scriptedHost";

/** The claim of the stack, which `Hypervisor` writes before the host has anything else of it. */
export const CLAIM = `record\thosts\thost\t${makeOwnershipRecord(urnOf("Hypervisor"), {})}`;

export interface VmOnHost {
  /** Default: the VM of inputs.ts. */
  name?: string;
  /** The owner. */
  urn?: string;
  phase: "starting" | "switching" | "activating" | "ready";
  runner?: string;
  booted?: string;
  toplevel?: string;
  /** The system that the guest reports. */
  system?: string;
  active?: "active" | "inactive";
  /** The recorded text `restart`. Default: empty. */
  restart?: string;
  /** The cluster that it has joined. */
  member?: string;
  hostKey: string;
}

/** Facts of a host with only this VM. */
export function vmFacts(vm: VmOnHost): string[] {
  return vmsFacts([vm]);
}

export function vmsFacts(vms: readonly VmOnHost[]): string[] {
  return [...healthyFacts().slice(0, -1), ...vms.flatMap(linesOf), "probed"];
}

function linesOf(vm: VmOnHost): string[] {
  const { name = "kc1", phase, active = "active", toplevel = storePath("system") } = vm;
  const { runner = storePath("runner"), urn = urnOf("MicroVm") } = vm;
  const unit = `microvm@${name}.service`;
  const { restart = "", member } = vm;
  const record = ownershipRecordPrefix(urn, { running: true, restart, ...(member && { member }) });
  return [
    `link\t${name}/current\t${runner}`,
    `link\t${name}/toplevel\t${toplevel}`,
    ...(active === "active" ? [`link\t${name}/booted\t${vm.booted ?? runner}`] : []),
    `active\t${unit}\t${active}`,
    `invocation\t${unit}\tabc`,
    `started\t${unit}\t1`,
    ...(vm.system === undefined ? [] : [`guest-system\t${name}\t2\t${vm.system}`]),
    `hostkey\t${name}\t${vm.hostKey}`,
    `autostart\t${name}`,
    `record\tvms\t${name}\t${record}${phase}"}`,
  ];
}

/** The facts of a guest, by default of the VM of inputs.ts. */
export function guestFacts({
  name = "kc1",
  machineId = "b".repeat(32),
  system = storePath("system"),
  k0s = {},
}: {
  name?: string;
  machineId?: string;
  system?: string;
  k0s?: Readonly<Record<string, string>>;
} = {}): string[] {
  return [
    `machine-id\t${machineId}`,
    `hostname\t${name}`,
    `clock\t${Math.round(Date.now() / 1000)}`,
    "taken\t100",
    "boot-id\t0-1",
    `system\t${system}`,
    ...Object.entries(k0s).map(([key, value]) => `k0s\t${key}\t${value}`),
    "probed",
  ];
}
