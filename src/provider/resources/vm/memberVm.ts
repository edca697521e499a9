/** The VM of a cluster member, as `K0sNode` changes it. Has the same inputs as `MicroVm`. */
import type { Inputs as NodeInputs } from "../../../contract/resources/k0sNode";
import { inputs } from "../../../contract/resources/microVm";
import type { VmSpec, State } from "./state";

/**
 * The inputs of the member's VM, with what its `MicroVm` has recorded on the host. Undefined if
 * `MicroVm` changes the VM.
 */
export function memberVmInputs(
  member: NodeInputs,
  recorded: Pick<VmSpec, "memoryTargetMiB" | "closedNetworks"> = {},
): VmSpec | undefined {
  const { host, machineId, name, hostName, address, cluster, closure, vm } = member;
  if (vm === undefined) return undefined;
  const own = { host, machineId, name, hostName, address, toplevel: closure, member: cluster };
  return inputs.parse({ ...vm, ...own, movedFrom: member.movedFrom, ...recorded });
}

export function withInstalledSystem(wanted: VmSpec, { runner, toplevel, restart }: State): VmSpec {
  // The hash belongs to the wanted runner, not to the installed one.
  return { ...wanted, runner, toplevel, restart, hardware: "", keepsSystem: true };
}

/**
 * The inputs of an imported VM, which does not change. They have no bridge, because a new tap could
 * require a restart.
 */
export function importedVmInputs(wanted: VmSpec, state: State): VmSpec {
  return { ...withInstalledSystem(wanted, state), running: state.running, bridge: undefined };
}

/**
 * The inputs of a VM that restarts with what its host has installed. After a failed `up`, that can
 * be another system than the recorded one, with another address.
 */
export function restartInputs(recorded: VmSpec, state: State): VmSpec {
  const isOther = state.runner !== recorded.runner && state.address !== "";
  return {
    ...withInstalledSystem(recorded, state),
    ...(isOther && { address: state.address, hostName: state.hostName }),
    running: true,
    memoryTargetMiB: state.memoryTargetMiB || undefined,
    closedNetworks: state.closedNetworks,
    restartsNow: true,
  };
}
