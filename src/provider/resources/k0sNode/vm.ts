/** The VM of a member: which change it still needs, and what that does to the cluster. */
import { isWorker } from "../../../contract/names";
import type { DisruptionEffect } from "../../rollout/disruption";
import { PartialFailure } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { parseRecord } from "../../../base/record";
import { refuseOtherOwners, stackOwnership } from "../../../base/ownership";
import type { Context } from "../../lifecycle/resource";
import type { VmPlace } from "../../../clients/host/vmPlace";
import { findVmPlace, isMovePending } from "../move/place";
import { moveVm } from "../move/steps";
import { activate } from "../vm/activation";
import { decideVmEffect } from "../vm/decision";
import { importedVmInputs, restartInputs, memberVmInputs } from "../vm/memberVm";
import { microVmState } from "../vm/state";
import type { VmSpec, State as VmState } from "../vm/state";
import type { Inputs } from "../../../contract/resources/k0sNode";
import { MOVING_STATUS } from "../../../contract/resources/vm";
import { requireRunnerOnHost } from "../vm/refusals";

export interface FoundMemberVm {
  wanted: VmSpec;
  facts: HostFacts;
  state: VmState;
  /** The URN of its `MicroVm`, from the record on the host. */
  owner: string;
  /** Where it is, if a move is pending. `facts` and `state` are those of that host. */
  movesFrom?: VmPlace;
}

/**
 * Reads the member's VM from its host. Undefined if the host has no such VM of this stack yet, or
 * if only `MicroVm` changes it.
 */
export async function findVm(context: Context, node: Inputs): Promise<FoundMemberVm | undefined> {
  const { name } = node;
  if (node.vm === undefined) return undefined;
  const place = await findVmPlace(context, node);
  const { host, facts } = place;
  const text = facts.records.get(`vms/${name}`);
  refuseOtherOwners(stackOwnership(text, context), `${host}: VM ${name}`);
  const record = parseRecord(text);
  if (record === undefined) return undefined;
  const { memoryTargetMiB: target = 0, closedNetworks } = facts.vms.get(name) ?? {};
  const memoryTargetMiB = target > 0 ? target : undefined;
  const wanted = memberVmInputs(node, { memoryTargetMiB, closedNetworks });
  const state = wanted && microVmState(facts, wanted, { urn: record.urn });
  if (wanted === undefined || state === undefined) return undefined;
  const own = node.imported ? importedVmInputs(wanted, state) : wanted;
  const found = { wanted: own, facts, state, owner: record.urn };
  if (isMovePending(place, node)) {
    return { ...found, state: { ...state, status: MOVING_STATUS }, movesFrom: place };
  }
  if (context.isRestart !== true) return found;
  // A restart does not record that the VM has joined.
  return { ...found, wanted: { ...restartInputs(own, state), member: state.member || undefined } };
}

/**
 * The pending change of a VM. `record`: record that the VM has joined; until then, `MicroVm`
 * changes it. `finish`: complete an interrupted change. `install`: install a system without
 * disturbing the running one. Empty: no change.
 */
export type VmChange =
  "" | "record" | "finish" | "install" | "live" | "restart" | "start" | "stop" | "move";

/** Decides which change the member's VM still needs. */
export function vmChange({ wanted, state }: Pick<FoundMemberVm, "wanted" | "state">): VmChange {
  if (wanted.restartsNow === true) return state.running ? "restart" : "start";
  if (state.member !== wanted.member) return state.running ? "record" : "";
  // An imported VM does not change. If it does not run, it may be booting.
  if (wanted.keepsSystem === true) return "";
  if (state.status === MOVING_STATUS) return "move";
  if (state.status !== "ready") return "finish";
  const { effect } = decideVmEffect(wanted, state);
  switch (effect) {
    case "live":
    case "restart":
    case "start":
    case "stop":
      return effect;
    default:
      return isInstalled(wanted, state) ? "" : "install";
  }
}

/** Whether `K0sNode` must change the VM. Until the VM has joined, `MicroVm` changes it. */
export function hasChange(found: FoundMemberVm | undefined): found is FoundMemberVm {
  return found !== undefined && !["", "record"].includes(vmChange(found));
}

function isInstalled(wanted: VmSpec, state: VmState): boolean {
  return (
    state.runner === wanted.runner &&
    state.toplevel === wanted.toplevel &&
    state.restart === wanted.restart &&
    state.autostart === wanted.running
  );
}

/** How the change disturbs the member. `before`: the inputs of the last change that succeeded. */
export function vmChangeEffect(
  { wanted, state }: Pick<FoundMemberVm, "wanted" | "state">,
  node: Inputs,
  before: Inputs | undefined,
): DisruptionEffect {
  const { effect } = decideVmEffect(wanted, state);
  if (effect === "stop" || effect === "start" || effect === "restart") return effect;
  if (["starting", "switching"].includes(state.status)) return "start";
  return restartsK0s(state, node, before) ? "restart" : "live";
}

/**
 * Whether the change restarts k0s. The inputs of the last successful change show what runs, if that
 * system is still running.
 */
function restartsK0s({ system }: VmState, node: Inputs, before: Inputs | undefined): boolean {
  if (before === undefined || system !== before.closure) return system !== node.closure;
  return node.k0sUnit !== before.k0sUnit || node.k0sVersion !== before.k0sVersion;
}

/** Whether the member's node must be drained before the pending change of its VM. */
export function isDrainedFirst(
  found: Pick<FoundMemberVm, "wanted" | "state">,
  node: Inputs,
  before: Inputs | undefined,
): boolean {
  const hasNode = isWorker(node.role) || losesNode(node, before);
  if (!hasNode || vmChange(found) === "install") return false;
  return ["restart", "stop"].includes(vmChangeEffect(found, node, before));
}

/** What a change does to the member beside its effect on the VM. */
interface MemberEffect {
  /** k0s restarts, but the VM does not. */
  restartsOnlyK0s: boolean;
  /** `k0s restarts, drained first`. May be empty. */
  text: string;
}

/** Says whether k0s restarts, whether the node is drained first, and whether it leaves. */
export function effectOnMember(
  found: Pick<FoundMemberVm, "wanted" | "state">,
  node: Inputs,
  before: Inputs | undefined,
): MemberEffect {
  if (vmChange(found) === "install") return { restartsOnlyK0s: false, text: "" };
  const effect = vmChangeEffect(found, node, before);
  const restartsVm = decideVmEffect(found.wanted, found.state).effect === "restart";
  const isK0sOnly = effect === "restart" && !restartsVm;
  const parts = [
    ...(isK0sOnly ? ["k0s restarts"] : []),
    ...(isDrainedFirst(found, node, before) ? ["drained first"] : []),
    ...(losesNode(node, before) ? ["its node leaves the cluster"] : []),
  ];
  return { restartsOnlyK0s: isK0sOnly, text: parts.join(", ") };
}

/** The time limit of a start applies to k0s too, after the guest has answered. */
export function secondsOf({ workSeconds }: Context, { vm }: Inputs): number {
  return vm?.startTimeoutSeconds ?? workSeconds;
}

/**
 * Installs and activates the wanted system, and records that the VM is a member. `requireAllowed`:
 * see `activate`. Absent if the change does not disturb the cluster.
 */
export async function changeVm(
  context: Context,
  node: Inputs,
  { wanted, facts, state, owner, movesFrom }: FoundMemberVm,
  requireAllowed?: () => Promise<void>,
): Promise<void> {
  const own = { ...context, urn: owner, workSeconds: secondsOf(context, node) };
  try {
    const moved = movesFrom && (await moveVm(own, wanted, movesFrom, requireAllowed));
    const before = moved
      ? { facts: moved, observed: microVmState(moved, wanted, own) }
      : { facts, observed: state, requireAllowed };
    await activate(own, wanted, { ...before, isKnown: true });
  } catch (error) {
    // The partial state belongs to `MicroVm`, so only the error is used.
    throw error instanceof PartialFailure ? error.failure : error;
  }
}

/**
 * Changes the VM of a member that is not in the state, if its guest cannot be reached to join. On a
 * reinstalled host, its old system may be missing. While the host was forgotten, the site may have
 * changed its address. The node needs no drain: it is down, or not in the cluster. For the same
 * reason, `updatePolicy` does not postpone the restart.
 */
export async function changeUnreachableVm(context: Context, node: Inputs): Promise<void> {
  const found = await findVm(context, node);
  if (found === undefined) return;
  const { running, address } = found.state;
  if (running && ["", node.address].includes(address)) return;
  const now: FoundMemberVm = { ...found, wanted: { ...found.wanted, updatePolicy: "restart" } };
  if (!hasChange(now)) return;
  requireRunnerOnHost(now.facts, now.wanted, { urn: now.owner });
  await changeVm(context, node, now);
}

/**
 * Whether a controller stops being a worker. `before`: the inputs of the last update that
 * succeeded, so an interrupted one is repeated.
 */
export function losesNode({ role }: Pick<Inputs, "role">, before: Inputs | undefined): boolean {
  return before !== undefined && isWorker(before.role) && !isWorker(role);
}
