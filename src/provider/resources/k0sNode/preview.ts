/** What a change of a member would do, and why it is refused. */
import { namedMembers } from "../../../base/clusterConfig";
import { isController } from "../../../contract/names";
import { isK0sMember } from "../../../clients/k0s/observed";
import type { K0sState } from "../../../clients/k0s/observed";
import { contactGuest } from "../../../observation/guests";
import { areAllStopped, isApiStopped } from "../../../observation/stoppedCluster";
import type { Context } from "../../lifecycle/resource";
import { explainVmChange, planVmChange } from "../vm/decision";
import { warnOfKeptVolumes } from "../vm/keptVolumes";
import { memberVmInputs } from "../vm/memberVm";
import { refuseEtcdAlarm } from "../member/alarms";
import { checkDrainBeforeRestart, ifClusterAnswers } from "../member/drainCheck";
import { reportMemberOutages } from "../member/outages";
import { refuseOperatorKeyLoss } from "../vm/operatorKeys";
import { explainVmMove } from "../move/explain";
import { isOnOtherHost, refuseUnstatedMove } from "../move/place";
import { osdMoveError } from "../move/refusals";
import {
  refuseK0sDowngrade,
  refuseUpgradeOnNextBoot,
  refuseRoleOnNextBoot,
  refuseEarlyWorkerUpgrade,
} from "./refusals";
import { explainStalePods } from "./stalePods";
import type { Inputs, State } from "./state";
import { effectOnMember, findVm, hasChange, isDrainedFirst, losesNode, vmChange } from "./vm";
import { refuseHostDeclaredVm, refuseLossOfImage, refuseMissingShares } from "../vm/refusals";
import { refuseVmConflicts } from "../vm/beforeStart";
import { describeIdleK0s, describeOutdatedEtcd, isK0sIdle } from "../member/data";

/** Throws if the change would fail, so that a preview reports it. */
export async function refuseMemberChange(
  context: Context,
  node: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  const found = await findVm(context, node);
  if (!hasChange(found)) return;
  if (found.movesFrom && isOnOtherHost(found.movesFrom, node)) {
    await refuseUnstatedMove(context, node, found.movesFrom);
    if (found.state.running && !isApiStopped(context)) await refuseMoveOfOsd(context, node);
  }
  await refuseOperatorKeyLoss(context, found.wanted, found.state, before?.vm?.operatorKeys);
  refuseK0sDowngrade(node, await versionSeen(context, node));
  refuseHostDeclaredVm(found.facts, found.wanted, found.state);
  refuseLossOfImage(found.facts, found.wanted, found.state);
  if (vmChange(found) === "install" && found.state.running) {
    refuseRoleOnNextBoot(node, before);
    refuseUpgradeOnNextBoot(node, await runningK0sVersion(context, node, before));
  }
  const controller = isController(node.role) ? undefined : controllerInMaintenance(context);
  if (controller !== undefined) {
    refuseEarlyWorkerUpgrade(controller, node, await runningK0sVersion(context, node, before));
  }
  await refuseMissingShares(context, found.wanted, found.state);
  // `MicroVm` checks a VM that does not run.
  if (found.state.running) await refuseVmConflicts(context, found.facts, found.wanted, found.state);
  if (isDrainedFirst(found, node, before)) {
    const keepsContainers = vmChange(found) === "live";
    const member = { ...node, isLeaving: losesNode(node, before), keepsContainers };
    await checkDrainBeforeRestart(context, [member]);
  }
}

/** The host shows only an OSD that has a raw volume of its own. */
function refuseMoveOfOsd(context: Context, { name, hostName }: Inputs): Promise<void> {
  return ifClusterAnswers(context, name, "whether it runs an OSD", async (call) => {
    const pods = await (await context.pool.cluster().api(call)).listPods(hostName);
    const osd = pods.find(({ labels }) => labels["app"] === "rook-ceph-osd");
    if (osd !== undefined) throw osdMoveError(name, `it runs the OSD ${osd.name}`);
  });
}

/** Throws if the cluster does not list the member, and cannot take it in. */
export async function refuseJoin(
  context: Context,
  { name, hostName, role, vm }: Inputs,
  observed: K0sState,
): Promise<void> {
  if (vm?.running === false || isK0sMember(hostName, role, observed)) return;
  await ifClusterAnswers(context, name, "whether it can join", (call) =>
    refuseEtcdAlarm(call, context.pool.cluster(), `${name} cannot join`),
  );
}

/**
 * A controller whose version of k0s is unknown because its host is in maintenance. Only a pure
 * controller matters: the gate knows the versions of members with a node. Controllers on forgotten
 * hosts never come back.
 */
function controllerInMaintenance({ pool }: Context): { name: string; host: string } | undefined {
  return namedMembers(pool.cluster().config).find(
    ({ role, host }) => role === "controller" && pool.closed(host) === "in maintenance",
  );
}

/** An API that this run has just stopped would be silent until the time limit. */
async function observeIfUp(context: Context): Promise<K0sState | undefined> {
  if (isApiStopped(context)) return undefined;
  const cluster = context.pool.cluster();
  return cluster.observe(context).catch(() => undefined);
}

/**
 * The version of k0s that the member has. The node of a worker also has the last version of a
 * stopped VM.
 */
async function versionSeen(context: Context, node: Inputs): Promise<string | undefined> {
  if (isController(node.role)) return runningK0sVersion(context, node, undefined);
  const observed = await observeIfUp(context);
  return observed?.nodes.get(node.hostName)?.version;
}

/**
 * The running version of k0s. The list of nodes shows it, but a node that is not Ready may have an
 * old version. Then the guest is asked. The record of the last update is used last, because a
 * failed upgrade makes it wrong.
 */
export async function runningK0sVersion(
  context: Context,
  node: Inputs,
  before: Inputs | undefined,
): Promise<string | undefined> {
  const observed = await observeIfUp(context);
  const listed = observed?.nodes.get(node.hostName);
  if (listed?.isReady === true) return listed.version;
  const seen = await contactGuest(context, node).catch(() => undefined);
  return seen?.k0s?.version ?? before?.k0sVersion;
}

/** Explains the change in one line for a preview, and sends the same as a notice for programs. */
export async function explainMemberChange(
  context: Context,
  node: Inputs,
  before: Inputs | undefined,
): Promise<string | undefined> {
  const found = await findVm(context, node);
  if (!hasChange(found)) return undefined;
  const { wanted, state } = found;
  const earlier = before && memberVmInputs(before);
  warnOfKeptVolumes(context, found.facts, wanted, state);
  const { restartsOnlyK0s, text } = areAllStopped(context)
    ? { restartsOnlyK0s: false, text: "" }
    : effectOnMember(found, node, before);
  const ofVm = planVmChange(wanted, state, earlier);
  const effect = restartsOnlyK0s ? "k0sRestart" : ofVm.effect;
  if (state.running && (found.movesFrom || ["restart", "k0sRestart", "stop"].includes(effect))) {
    await reportMemberOutages(context, node.name, !wanted.running);
  }
  if (found.movesFrom) {
    // `MicroVm` moves a member that is down.
    return state.running ? explainVmMove(context, wanted, found.movesFrom, text) : undefined;
  }
  const ofPods = await explainStalePods(context, node, found, before);
  const more = [text, ofPods].filter((part) => part !== "");
  const reason = [ofVm.reason, ...more].filter((part) => part !== "").join("; ");
  context.log.notice({ kind: "plan", urn: context.urn, ...ofVm, effect, reason });
  const line = explainVmChange(wanted, state, earlier);
  return more.length === 0 ? line : [line ?? node.name, ...more].join("; ");
}

/** The line for a run that ended between a live switch and the replacement of its stale pods. */
export const explainPendingPods = (
  { name }: Inputs,
  state: State | undefined,
): string | undefined =>
  state?.pending === "pods"
    ? `${name}: up replaces pods of CoreDNS and Cilium that still have its old DNS settings`
    : undefined;

/** The line for a k0s that is stopped or cannot start. Reads the guest only if it is not ready. */
export async function explainStoppedK0s(
  context: Context,
  node: Inputs,
  observed: State | undefined,
): Promise<string | undefined> {
  if (observed?.status !== "not ready") return undefined;
  const { k0s } = await contactGuest(context, node);
  if (k0s?.isEtcdOutdated === true) return describeOutdatedEtcd(node.name);
  return k0s !== undefined && isK0sIdle(k0s) ? describeIdleK0s(node.name, k0s) : undefined;
}
