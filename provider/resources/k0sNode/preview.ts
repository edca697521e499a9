/** What a change of a member would do, and why it is refused. */
import { isController } from "../../../contract/names";
import { isListed } from "../../../clients/k0s/observed";
import type { Observed } from "../../../clients/k0s/observed";
import type { Context } from "../../lifecycle/resource";
import { areAllStopped, isApiStopped } from "../../lifecycle/stoppedApi";
import { explain, plan } from "../vm/decision";
import { warnOfKeptVolumes } from "../vm/keptVolumes";
import { vmOf } from "../vm/memberVm";
import { refuseAlarm } from "../member/alarms";
import { checkDrainBeforeRestart, ifClusterAnswers } from "../member/drainCheck";
import { refuseKeyChange } from "../vm/operatorKeys";
import { contact } from "../member/view";
import {
  refuseDowngrade,
  refuseUntimedUpgrade,
  refuseUntimedWorker,
  refuseUpgradeBefore,
} from "./refusals";
import type { Inputs, State } from "./state";
import { effectOnMember, findVm, hasChange, isDrainedFirst, losesNode, pendingOf } from "./vm";
import { refuseDeclared, refuseLossOfImage, refuseWithoutShares } from "../vm/refusals";
import { refuseTaken } from "../vm/beforeStart";
import { describeIdle, isIdle } from "../member/data";

/** Throws if the change would fail, so that a preview reports it. */
export async function refuseChange(
  context: Context,
  node: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  const found = await findVm(context, node);
  if (!hasChange(found)) return;
  await refuseKeyChange(context, found.wanted, found.state, before?.vm?.operatorKeys);
  refuseDowngrade(node, await versionSeen(context, node));
  refuseDeclared(found.facts, found.wanted, found.state);
  refuseLossOfImage(found.facts, found.wanted, found.state);
  if (pendingOf(found) === "install" && found.state.running) {
    refuseUntimedWorker(node, before);
    refuseUntimedUpgrade(node, await k0sVersionOf(context, node, before));
  }
  const controller = isController(node.role) ? undefined : controllerInMaintenance(context);
  if (controller !== undefined) {
    refuseUpgradeBefore(controller, node, await k0sVersionOf(context, node, before));
  }
  await refuseWithoutShares(context, found.wanted, found.state);
  // `MicroVm` checks a VM that does not run.
  if (found.state.running) await refuseTaken(context, found.facts, found.wanted, found.state);
  if (isDrainedFirst(found, node, before)) {
    await checkDrainBeforeRestart(context, [{ ...node, isLeaving: losesNode(node, before) }]);
  }
}

/** Throws if the cluster does not list the member, and cannot take it in. */
export async function refuseJoin(
  context: Context,
  { name, hostName, role, vm }: Inputs,
  observed: Observed,
): Promise<void> {
  if (vm?.running === false || isListed(hostName, role, observed)) return;
  await ifClusterAnswers(context, name, (call) =>
    refuseAlarm(call, context.pool.cluster(), `${name} cannot join`),
  );
}

/**
 * A controller whose version of k0s is unknown because its host is in maintenance. Only a pure
 * controller matters: the gate knows the versions of members with a node. Controllers on forgotten
 * hosts never come back.
 */
function controllerInMaintenance({ pool }: Context): { name: string; host: string } | undefined {
  return Object.entries(pool.cluster().config.members)
    .map(([name, member]) => ({ name, ...member }))
    .find(({ role, host }) => role === "controller" && pool.closed(host) === "in maintenance");
}

/** An API that this run has just stopped would be silent until the time limit. */
async function observeIfUp(context: Context): Promise<Observed | undefined> {
  if (isApiStopped(context)) return undefined;
  const cluster = context.pool.cluster();
  return cluster.observe(context).catch(() => undefined);
}

/**
 * The version of k0s that the member has. The node of a worker also has the last version of a
 * stopped VM.
 */
async function versionSeen(context: Context, node: Inputs): Promise<string | undefined> {
  if (isController(node.role)) return k0sVersionOf(context, node, undefined);
  const observed = await observeIfUp(context);
  return observed?.nodes.get(node.hostName)?.version;
}

/**
 * The running version of k0s. The list of nodes shows it, but a node that is not Ready may have an
 * old version. Then the guest is asked. The record of the last update is used last, because a
 * failed upgrade makes it wrong.
 */
export async function k0sVersionOf(
  context: Context,
  node: Inputs,
  before: Inputs | undefined,
): Promise<string | undefined> {
  const observed = await observeIfUp(context);
  const listed = observed?.nodes.get(node.hostName);
  if (listed?.isReady === true) return listed.version;
  const seen = await contact(context, node).catch(() => undefined);
  return seen?.k0s?.version ?? before?.k0sVersion;
}

/** Explains the change in one line for a preview, and sends the same as a notice for programs. */
export async function explainChange(
  context: Context,
  node: Inputs,
  before: Inputs | undefined,
): Promise<string | undefined> {
  const found = await findVm(context, node);
  if (!hasChange(found)) return undefined;
  const { wanted, state } = found;
  const earlier = before && vmOf(before);
  warnOfKeptVolumes(context, found.facts, wanted, state);
  const { restartsOnlyK0s, text } = areAllStopped(context)
    ? { restartsOnlyK0s: false, text: "" }
    : effectOnMember(found, node, before);
  const ofVm = plan(wanted, state, earlier);
  const effect = restartsOnlyK0s ? "k0sRestart" : ofVm.effect;
  const reason = [ofVm.reason, text].filter((part) => part !== "").join("; ");
  context.log.notice({ kind: "plan", urn: context.urn, ...ofVm, effect, reason });
  const line = explain(wanted, state, earlier);
  return text === "" ? line : `${line ?? node.name}; ${text}`;
}

/** The line for a stopped k0s. Reads the guest only if it is not ready. */
export async function explainIdle(
  context: Context,
  node: Inputs,
  observed: State | undefined,
): Promise<string | undefined> {
  if (observed?.status !== "not ready") return undefined;
  const { k0s } = await contact(context, node);
  return k0s !== undefined && isIdle(k0s) ? describeIdle(node.name, k0s) : undefined;
}
