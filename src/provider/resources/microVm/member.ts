/**
 * A VM that has joined a k0s cluster. Its K0sNode changes its system and its hardware, restarts it
 * and stops it, in the turn of the cluster: docs/design.md#who-restarts-a-member. `MicroVm` starts
 * it again if it has stopped, and owns what concerns the host: autostart, tap, pod firewall, memory
 * target, the guest's key. Pure.
 */
import { keepsRunningVmm } from "../vm/decision";
import { withInstalledSystem } from "../vm/memberVm";
import type { VmSpec, State } from "../vm/state";
import { requiredTapChange } from "../vm/tap";

/** Inputs that K0sNode applies. */
const APPLIED_BY_NODE = ["runner", "toplevel", "restart", "address", "hardware"] as const;

/** Whether the VM has joined, and the site still gives it a role. */
export function isJoinedMemberVm(
  { member }: Pick<VmSpec, "member">,
  state: State | undefined,
): state is State {
  const isInstalled = state !== undefined && state.runner !== "" && state.toplevel !== "";
  return member !== undefined && isInstalled && state.member !== "";
}

/**
 * The inputs that `K0sNode` applies to a member. `MicroVm` only starts a member that has stopped.
 */
export function inputsLeftToK0sNode(wanted: VmSpec, state: State): (keyof VmSpec)[] {
  if (!isJoinedMemberVm(wanted, state)) return [];
  const starts = wanted.running && !state.running;
  return [...APPLIED_BY_NODE, ...(starts ? [] : (["running"] as const))];
}

/**
 * The part of the inputs that `MicroVm` applies. A member keeps its installed system, and continues
 * to run if it runs.
 */
export function ownPart(wanted: VmSpec, state: State | undefined): VmSpec {
  const joined = state?.member || undefined;
  // A rename removes the runner of a member, but the VM remains a member.
  if (!isJoinedMemberVm(wanted, state)) return { ...wanted, member: wanted.member && joined };
  return {
    ...withInstalledSystem(wanted, state),
    getsNewVmm: !keepsRunningVmm(wanted, state),
    member: state.member,
    running: wanted.running || state.running,
    // Its key must not prevent the stop by its `K0sNode`.
    ...(!wanted.running && state.running && { guestKey: undefined }),
    // If the tap is missing, only a restart creates it, and `MicroVm` must not restart a member.
    bridge: requiredTapChange(state, wanted) === "tapMissing" ? undefined : wanted.bridge,
    ...(wanted.card && { keepsTap: true }),
  };
}

/** Whether `K0sNode` will install another system in the member's turn. */
export function memberGetsNewRunner(wanted: VmSpec, state: State | undefined): boolean {
  return isJoinedMemberVm(wanted, state) && state.runner !== wanted.runner;
}
