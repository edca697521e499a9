/**
 * Changes the VM of a member (system, hardware, restart, stop) in its slot, when the cluster allows
 * it. See docs/design.md#who-restarts-a-member.
 *
 * - A new runner is installed only in the member's turn, so a crash never starts a new version
 *   early. `MicroVm` still starts a stopped member, because `K0sNode` cannot act without a quorum.
 * - A gate decides whether a member may go down, before and after the drain. It also counts members
 *   that this run has stopped, because the API reports them late.
 * - A VM that loses its role changes after it has left. Otherwise, its new firewall would close the
 *   ports of k0s. Its containers end, because their mounts would block a later join.
 * - `HypervisorReboot` cordons all nodes of its host first, so that no pod moves twice.
 * - The gate counts members that you have drained as down: their host may go off at any time.
 */
import { k0sLogRemedy } from "../../../base/remedies";
import { ownCommand } from "../../../contract/commands";
import { API_PORT, isController, isWorker } from "../../../contract/names";
import type { ClusterClient } from "../../../clients/k0s/access";
import type { K0sState } from "../../../clients/k0s/observed";
import { ETCD_PEER_PORT } from "../../../base/clusterConfig";
import { DUTIES_KEY, lacksPodNetwork } from "../../../clients/kube/duties";
import { hasPodSettingsRecord } from "../../../clients/kube/podSettings";
import { awaitDuties, disruptMembers } from "../../rollout/disruption";
import { awaitClusterState } from "../../../clients/k0s/waiting";
import {
  ProviderError,
  isConnectionLost,
  isCheckError,
  isLoginRejected,
  errorText,
} from "../../../base/errors";
import { ANSWER_SECONDS, isGuestPortOpen } from "../../../clients/host/guest";
import { Wait, within } from "../../../base/wait";
import { contactGuest, guestOf } from "../../../observation/guests";
import { isApiStopped } from "../../../observation/stoppedCluster";
import type { Context } from "../../lifecycle/resource";
import { MAX_SLOT_WAIT_SECONDS, retryWhileLate } from "../shared/slots";
import { importedVmInputs } from "../vm/memberVm";
import { joinCluster } from "./join";
import type { ClusterJoinTask } from "./join";
import { runningK0sVersion } from "./preview";
import { isMinorUpgrade } from "./refusals";
import { replaceStalePods, withPodSettingsRecord } from "./stalePods";
import { isReady, listedOf } from "./state";
import type { Inputs } from "./state";
import { changeVm, vmChangeEffect, findVm, hasChange, losesNode, vmChange, secondsOf } from "./vm";
import { ensureRecentBackup } from "../../../backups/provider";
import { requireRunnerOnHost } from "../vm/refusals";

/**
 * The order in which waiting controllers get the slot. Those that are down come first, because
 * others may need them.
 */
export const RANKS = { down: 0, joins: 1, healthy: 2 } as const;

export function nodeSlotWait(context: Context, { name }: Pick<Inputs, "name">): Wait {
  return new Wait(name, within(context, MAX_SLOT_WAIT_SECONDS));
}

/**
 * Runs the work in the member's slot. Controllers change one at a time, and workers up to
 * `maxUnavailable`. No change starts after a failure. The lowest rank comes first.
 */
export function inMemberSlot<T>(
  context: Context,
  node: Inputs,
  rank: number,
  work: () => Promise<T>,
): Promise<T> {
  const options = { name: node.name, onQueue: context.status, rank };
  return context.pool.rollout().queueOf(node.role).run(nodeSlotWait(context, node), work, options);
}

/** Applies the pending change of a member's VM. `before`: the inputs of the last change. */
export async function changeMember(
  context: Context,
  node: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  const found = await findVm(context, node);
  if (!hasChange(found)) return;
  if (!found.movesFrom) requireRunnerOnHost(found.facts, found.wanted, { urn: found.owner });
  // `K0sCluster` has stopped it together with the API.
  const isOff = isApiStopped(context) && !found.state.running;
  const staysOff = found.movesFrom !== undefined && !found.state.running && !found.wanted.running;
  if (isOff || staysOff || vmChange(found) === "install") return changeVm(context, node, found);
  const cluster = context.pool.cluster();
  // A member that is down comes first. Its change makes nothing unavailable, and may repair it.
  const rank = (await isHealthy(context, cluster, node)) ? RANKS.healthy : RANKS.down;
  // After a wait on the host, the cluster must allow the change again.
  const isSeen = await inMemberSlot(context, node, rank, () =>
    retryWhileLate(context, () => changeNow(context, cluster, node, before)),
  );
  // This waits after the slot is free, because the quorum may need the change of the next
  // controller too.
  if (!isSeen && node.vm?.running === true) await awaitApi(context, cluster, node);
}

/**
 * Waits for a node that an earlier run has changed, if that run ended before it was back. A missing
 * daemon of Ceph is only a warning, because a later resource of this run may repair it.
 */
export async function waitNodeBack(
  context: Context,
  node: Inputs,
  observed: K0sState,
): Promise<K0sState> {
  const found = listedOf(node, observed).node;
  if (found?.annotations[DUTIES_KEY] === undefined) return observed;
  if (found.missingDuties !== undefined && !lacksPodNetwork(found)) {
    context.log.warning(context.urn, `${node.name}: not ready: ${found.missingDuties.join(", ")}`);
    return observed;
  }
  const cluster = context.pool.cluster();
  const call = { ...context, workSeconds: secondsOf(context, node) };
  const work = (): Promise<void> => awaitDuties({ call, cluster, members: [node] });
  // The next member waits for the result. After a failure, the gate decides whether it may change.
  const { limiter } = context.pool.rollout().queueOf(node.role);
  await limiter.run(nodeSlotWait(context, node), work, { name: node.name, rank: RANKS.down });
  return cluster.observeAgain(context);
}

async function isHealthy(context: Context, cluster: ClusterClient, node: Inputs): Promise<boolean> {
  if (!(await answers(context, cluster))) return false;
  const observed = await cluster.observe(context);
  return isReady(node, observed) && listedOf(node, observed).node?.missingDuties === undefined;
}

async function answers(context: Context, cluster: ClusterClient): Promise<boolean> {
  try {
    await cluster.observeAgain(context);
    return true;
  } catch (error) {
    if (context.signal.aborted || !isConnectionLost(error)) throw error;
    return false;
  }
}

/** Returns false if no API answered. Then nobody has checked whether the member came back. */
async function changeNow(
  context: Context,
  cluster: ClusterClient,
  node: Inputs,
  before: Inputs | undefined,
): Promise<boolean> {
  const found = await findVm(context, node);
  if (found === undefined) return true;
  const rollout = context.pool.rollout();
  const change = (requireAllowed?: () => Promise<void>): Promise<void> =>
    changeVm(context, node, found, async () => {
      // Another change may have failed during the drain or a wait.
      rollout.queueOf(node.role).refuseAfterFailure(node.name);
      await Promise.all([context.pool.clusterLock.confirm(), requireAllowed?.()]);
    });
  if (!(await answers(context, cluster)) && (await mayBringApiBack(context, node))) {
    await change();
    return false;
  }
  // `K0sCluster` makes this backup, but with `--target` the engine may have skipped it.
  if (isController(node.role)) {
    const running = await runningK0sVersion(context, node, before);
    if (isMinorUpgrade(running, node.k0sVersion)) await ensureRecentBackup(context);
  }
  const effect = vmChangeEffect(found, node, before);
  const isLeaving = losesNode(node, before);
  const keepsContainers = vmChange(found) === "live";
  const call = { ...context, workSeconds: secondsOf(context, node) };
  // If no API answers, this throws an error with the reason of each controller.
  await disruptMembers(
    {
      call,
      cluster,
      rollout,
      members: [node],
      action: "change",
      effect,
      isLeaving,
      keepsContainers,
    },
    async (allowed) => {
      await withPodSettingsRecord(context, node, found, () => change(allowed));
      if (effect !== "stop") await joinIfK0sStaysOff(context, node);
    },
  );
  // This happens in the slot, so that settings which break CoreDNS reach no further node.
  if (["live", "finish"].includes(vmChange(found)) && isWorker(node.role) && effect !== "stop") {
    const listed = listedOf(node, await cluster.observe(context));
    if (hasPodSettingsRecord(listed.node)) await replaceStalePods(context, node);
  }
  return true;
}

export function joinTask(call: Context, wanted: Inputs): ClusterJoinTask {
  const guest = guestOf(call, wanted);
  return { call, cluster: call.pool.cluster(), rollout: call.pool.rollout(), guest, wanted };
}

/**
 * Joins the member again if k0s does not start by itself: on a new volume, after a restore has set
 * its data aside, or after an interrupted leave (k0s-condition.sh). Otherwise, the change would
 * time out.
 */
async function joinIfK0sStaysOff(context: Context, node: Inputs): Promise<void> {
  const joining = joinTask(context, node);
  const k0s = await joining.guest.readAgain(within(context, ANSWER_SECONDS)).catch(() => undefined);
  if (k0s === undefined || (k0s.hasData && k0s.stopped === undefined)) return;
  try {
    const { endToken } = await joinCluster(joining);
    await endToken();
  } catch (error) {
    // The VM has changed already, so a refused join is a failure, and no other member may change.
    throw isCheckError(error) ? new ProviderError("operation", error.what, error.remedy) : error;
  }
}

/**
 * Whether to change this member although no API answers. Without an API, nothing can be drained,
 * and the quorum is unknown. Only a controller that is down itself may change, because its API may
 * be what is missing.
 */
async function mayBringApiBack(context: Context, node: Inputs): Promise<boolean> {
  if (!isController(node.role)) return false;
  const { absence, k0s, error } = await contactGuest(context, node, true);
  if (absence !== "silent") return k0s?.isApiReady !== true;
  if (isLoginRejected(error)) throw error;
  const [silence = ""] = errorText(error).split("\n");
  await refuseIfListening(context, node, silence);
  return true;
}

/**
 * Throws if etcd or the API of the guest listens, because its etcd may still work. `silence`: why
 * the guest cannot be read.
 */
async function refuseIfListening(context: Context, node: Inputs, silence: string): Promise<void> {
  const { name, host } = node;
  // The ports are checked one after the other. A broken connection to the hypervisor then ends only
  // one check.
  for (const port of [ETCD_PEER_PORT, API_PORT]) {
    if (!(await isGuestPortOpen(context.pool.get(host), context, node, port))) continue;
    throw new ProviderError(
      "checks",
      `${name} is not changed: no API of the cluster answers, and etcd may need its vote. ` +
        `Its port ${port} is open, but its guest cannot be read: ${silence}`,
      `Check what the guest prints: ${ownCommand(`logs ${name}`)}`,
    );
  }
}

async function awaitApi(context: Context, cluster: ClusterClient, node: Inputs): Promise<void> {
  await awaitClusterState(context, cluster, {
    name: node.name,
    what: "its API answers again",
    seconds: secondsOf(context, node),
    until: (observed) => isReady(node, observed),
    remedy: k0sLogRemedy(node.name),
  });
}

/**
 * Records on the host that the VM has joined. From then on, `K0sNode` changes the VM. The installed
 * system stays, because an imported VM may have another one. Returns false if this was recorded
 * before.
 */
export async function recordMember(context: Context, node: Inputs): Promise<boolean> {
  const found = await findVm(context, node);
  if (found === undefined || vmChange(found) !== "record") return false;
  await changeVm(context, node, { ...found, wanted: importedVmInputs(found.wanted, found.state) });
  return true;
}
