/** The inputs and the observed state of a VM. */
import type { Inputs as Declared, State } from "../../../contract/resources/microVm";
import type { HostFacts, VmFact } from "../../../clients/host/facts/hostFacts";
import { runningGuestSystem } from "../../../clients/host/facts/vmFacts";
import { parseRecord } from "../../../base/record";
import { checkOwnership } from "../../../base/ownership";
import type { Owner } from "../../../base/ownership";
import { recordKeyOnHost } from "../shared/renamed";
import { memoryTargetState } from "./memory";
import { podFirewallState } from "./podFirewall";
import { vmTapStates } from "./tap";

export type { State };

export type VmSpec = Declared & {
  /** What runs is not compared, and stays: see microVm/member.ts. */
  keepsSystem?: true;
  /** It restarts although nothing differs: see `restartInputs` in memberVm.ts. */
  restartsNow?: true;
  /** A missing tap is no reason for a restart: see tap.ts. */
  keepsTap?: boolean;
  /** The VM is a member, and gets another VMM: `K0sNode` restarts it, or it starts later. */
  getsNewVmm?: boolean;
};

/** A rename: the VM must stop, move, and start under its new name. */
export const RENAMING_STATUS = "renaming";

/** The name that the VM has on its host, which may still be the former one. */
export function vmNameOnHost(facts: HostFacts, wanted: VmSpec, owner: Owner): string {
  return recordKeyOnHost(facts, "vms", wanted.name, wanted.renamedFrom, owner);
}

/**
 * The outputs of `MicroVm`, or undefined without a VM. `recorded` supplies what the host lacks: the
 * address of a guest that an older release started, and the contents of a lost record.
 */
export function microVmState(
  facts: HostFacts,
  wanted: VmSpec,
  owner: Owner,
  recorded?: State,
): State | undefined {
  const name = vmNameOnHost(facts, wanted, owner);
  const text = facts.records.get(`vms/${name}`);
  const vm = facts.vms.get(name);
  const installed = vm?.current !== undefined || vm?.hasFlake === true;
  if (text === undefined && !installed) return undefined;
  const record = parseRecord(text);
  const booted = vm?.booted ?? "";
  const runner = vm?.current ?? "";
  const toplevel = vm?.toplevel ?? "";
  const running = vm?.active === "active";
  return {
    runner,
    toplevel,
    running,
    restart: (record === undefined ? recorded?.restart : record.restart) ?? "",
    booted,
    system: vm?.guestSystem ?? "",
    bootedHardware: running ? (vm.bootedHardware ?? "") : "",
    address: running ? (vm.guestAddress ?? recorded?.address ?? "") : "",
    hostName: running ? (vm.guestHostName ?? recorded?.hostName ?? "") : "",
    taps: vmTapStates(facts, name),
    ...podFirewallState(vm),
    stale: booted !== "" && !runsInstalled(vm, runner, toplevel),
    autostart: vm?.autostart ?? false,
    guestHostKey: vm?.hostKey ?? "",
    member: (record === undefined ? recorded?.member : record.member) ?? "",
    ownership: checkOwnership(text, owner),
    status: name === wanted.name ? (record?.phase ?? "ready") : RENAMING_STATUS,
    ...memoryTargetState(vm, wanted.keepsSystem !== true && booted === wanted.runner),
  };
}

/** Whether the VM has booted the installed runner, or switched to its system on equal hardware. */
export function runsInstalled(vm: VmFact | undefined, runner: string, toplevel: string): boolean {
  if (vm?.guestSystem !== undefined && vm.guestSystem !== toplevel) return false;
  if (vm?.booted === runner) return true;
  return (
    vm !== undefined &&
    runningGuestSystem(vm) === toplevel &&
    vm.bootedHardware !== undefined &&
    vm.bootedHardware === vm.currentHardware
  );
}
