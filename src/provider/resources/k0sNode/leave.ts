/** Removes a member from the cluster, whether it runs or is dead. */
import { isController, isWorker } from "../../../contract/names";
import { vmNameLookup } from "../../../base/clusterConfig";
import { moveServiceAddresses } from "../../rollout/announcements";
import { cordonAndDrainNode, uncordonEvenIfCancelled } from "../../rollout/drain";
import type { Drain } from "../../rollout/drain";
import {
  keepVolumesOfLostNode,
  requireConfirmedPvcLosses,
  requirePodsMayEnd,
} from "../../rollout/endingPods";
import type { ConfirmedCall } from "../../rollout/endingPods";
import type { K0sState } from "../../../clients/k0s/observed";
import { otherSchedulableNodes, etcdVoters } from "../../../clients/k0s/members";
import { gate } from "../../rollout/gate";
import type { MemberAccess } from "../../rollout/gate";
import { awaitClusterState } from "../../../clients/k0s/waiting";
import { ProviderError, isUnanswered, errorText } from "../../../base/errors";
import { REMOVE_CLUSTER_REMEDY } from "../../../base/remedies";
import { warnCall } from "../../../clients/host/operation";
import { within } from "../../../base/wait";
import { isInEtcd } from "./etcd";
import { isVotingInEtcd, isMemberWorking, listedOf } from "./state";
import type { Inputs } from "./state";
import type { MemberRollout } from "../../rollout/rollout";
import type { K0sGuestApi } from "../../../clients/k0s/k0sGuest";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { contactGuest, guestOf } from "../../../observation/guests";
import type { Context } from "../../lifecycle/resource";
import { refuseEtcdAlarm } from "../member/alarms";
import { refuseImportedLeave } from "./refusals";

/** The message of k0s for a dead member that k0s can never remove by itself. */
const NO_LEASE = "No k0s controller lease found";
/** For the hanging k0s that etcd.ts describes. Here, the leader itself may be leaving. */
const STUCK =
  "If etcd still lists it, restart k0s on the controllers, one at a time. Then run up again.";
/** How long the cluster may take to detect that a machine is down. */
const NOTICE_SECONDS = 90;
/** The limit for revoking a leave that has failed. */
const REVOKE_SECONDS = 30;

export interface LeaveTask extends LeavingGuest {
  call: ConfirmedCall & { workSeconds: number };
  cluster: MemberAccess;
  rollout: MemberRollout;
  wanted: LeavingMember;
  /** Its hypervisor is gone for good, and its pods have ended with it. */
  isForgotten?: boolean;
  pollMs?: number;
}

/**
 * Removes the member from the cluster. Can be repeated at any point, and does not change the
 * member's disk. Only the cluster's API shows whether a member is dead, because a busy guest may
 * answer too late.
 */
export async function leaveCluster(leaving: LeaveTask): Promise<void> {
  const { call, cluster, guest, isStopped, wanted } = leaving;
  const canStop = guest !== undefined || isStopped;
  const seen = await cluster.observeAgain(call);
  if (isReplaced(wanted, seen) || isRenamed(leaving)) {
    await guest?.endMembership(call);
    return;
  }
  const observed = canStop ? seen : await awaitDeath(leaving);
  if (listedOf(wanted, observed).etcd?.isJoined === true) await refuseLast(leaving);
  if (!isStopped && isMemberWorking(wanted, observed)) {
    await gate(leaving, "leave");
    await refuseEtcdAlarm(call, cluster, `${wanted.name} cannot leave`);
    await drainNode(leaving, observed);
  }
  // The pods that are left end with the node.
  const { node } = listedOf(wanted, observed);
  if (node !== undefined && leaving.isForgotten === true) {
    await keepVolumesOfLostNode(call, await cluster.api(call), node.name);
  } else if (node !== undefined) {
    const shutdown = { nodes: [node], isLeaving: true };
    await requireConfirmedPvcLosses(call, await cluster.api(call), shutdown);
  }
  // Must happen before k0s stops. If the API of a controller does not answer, its etcd may still
  // vote.
  await leaveEtcd(leaving, !isStopped && isVotingInEtcd(wanted, observed));
  if (listedOf(wanted, observed).etcd?.isJoined !== true) await abortControllerJoin(leaving);
  // Must happen before the node is deleted, because the cluster then starts its pods on other
  // nodes.
  await guest?.endMembership(call);
  // If the controller restarted before k0s was stopped, it has revoked its leave:
  // k0sproject/k0s#8141.
  await leaveEtcd(leaving, false);
  await removeObjects(leaving);
}

/**
 * Whether another machine has joined with the same host name. The objects in the cluster then
 * belong to that machine.
 */
function isReplaced(wanted: LeavingMember, observed: K0sState): boolean {
  const { node, etcd } = listedOf(wanted, observed);
  const addresses = [etcd?.isJoined === true ? etcd.peerAddress : "", ...(node?.addresses ?? [])];
  const known = addresses.filter((address) => address !== "");
  return known.length > 0 && !known.includes(wanted.address);
}

/**
 * Whether this is the old name of a VM that is still a member. A restored state can be older than
 * the rename. The host then has no VM with the old name.
 */
function isRenamed({ cluster: { config }, guest, isStopped, wanted }: LeaveTask): boolean {
  const { name, hostName, address } = wanted;
  if (guest !== undefined || !isStopped) return false;
  const vm = vmNameLookup(config)(hostName);
  return vm !== name && config.members[vm]?.address === address;
}

/**
 * Waits until the cluster lists the member as down. Throws if it still works, because its
 * containers would continue to run outside of the cluster.
 */
function awaitDeath({ call, cluster, wanted, silence, pollMs }: LeaveTask): Promise<K0sState> {
  const { name, host } = wanted;
  return awaitClusterState(call, cluster, {
    name,
    what: "the cluster lists it as down, since k0s cannot be stopped there",
    seconds: Math.min(NOTICE_SECONDS, call.workSeconds),
    pollMs,
    until: (observed) => !isMemberWorking(wanted, observed),
    why: () => silence ?? "",
    remedy: `Repair its guest, or stop microvm@${name} on ${host}. Then run up again.`,
  });
}

/** Refuses to remove the last controller. Only `K0sCluster` may end the cluster. */
async function refuseLast({ call, cluster, wanted }: LeaveTask): Promise<void> {
  const voters = etcdVoters(await cluster.members(call));
  const own = vmNameLookup(cluster.config)(wanted.hostName);
  const others = voters.filter(({ name }) => name !== own);
  if (others.length > 0) return;
  throw new ProviderError(
    "checks",
    `${wanted.name} is the last controller of ${wanted.cluster}`,
    `To end the cluster, ${REMOVE_CLUSTER_REMEDY}.`,
  );
}

/**
 * Drains the node if its kubelet works. Without a kubelet, pods cannot end, even if the
 * controller's API answers.
 */
async function drainNode(leaving: LeaveTask, observed: K0sState): Promise<void> {
  const { call, cluster, wanted } = leaving;
  const { node } = listedOf(wanted, observed);
  if (node?.isReady !== true) return;
  const shutdown = { nodes: [node], isLeaving: true };
  await requirePodsMayEnd({ ...leaving, waits: true }, shutdown);
  call.status(`draining ${wanted.name}`);
  const { drain: rules } = cluster.config;
  const name = vmNameLookup(cluster.config)(wanted.hostName);
  const targets = otherSchedulableNodes([{ name }], await cluster.members(call));
  const drained: Drain = {
    api: (own) => cluster.api(own),
    node,
    rules,
    targets,
    isLeaving: true,
    beforeEvictions: async () => requireConfirmedPvcLosses(call, await cluster.api(call), shutdown),
  };
  await cordonAndDrainNode(call, drained);
  try {
    // A drain takes minutes, in which other members can fail.
    await gate(leaving, "leave");
    await moveServiceAddresses(call, await cluster.api(call), [node]);
  } catch (error) {
    await uncordonEvenIfCancelled(call, drained);
    throw error;
  }
}

/**
 * Removes a controller from etcd if its join was interrupted. The API may not list this controller
 * yet. But it can get its vote at any time, and it blocks all later joins until then.
 */
export async function abortControllerJoin({
  call,
  cluster,
  wanted,
}: Pick<LeaveTask, "call" | "cluster" | "wanted">): Promise<void> {
  const observed = await cluster.observe(call);
  const isTaken = [...observed.etcd.values()].some(
    ({ isJoined, peerAddress }) => isJoined && peerAddress === wanted.address,
  );
  if (!isController(wanted.role) || isTaken) return;
  if (!(await isInEtcd(call, cluster, wanted, observed))) return;
  const survivor = await cluster.survivor(call, wanted.name);
  await survivor.etcdLeave(call, wanted.address);
}

/**
 * Removes the member's vote. `isAlive`: the vote counts, and k0s stops etcd on the member itself.
 */
async function leaveEtcd(leaving: LeaveTask, isAlive: boolean): Promise<void> {
  const { call, cluster, wanted } = leaving;
  const member = listedOf(wanted, await cluster.observeAgain(call)).etcd;
  if (member?.isJoined !== true) return;
  if (!isAlive) await gate(leaving, "remove");
  try {
    await (await cluster.api(call)).setLeave(member.name, true);
    await awaitLeave(leaving, isAlive);
  } catch (error) {
    // The next run continues a leave that was cancelled.
    if (!call.signal.aborted) await revokeLeave(leaving, isAlive);
    throw error;
  }
}

async function awaitLeave(leaving: LeaveTask, isAlive: boolean): Promise<void> {
  const { call, cluster, wanted, pollMs } = leaving;
  const memberOf = (observed: K0sState) => listedOf(wanted, observed).etcd;
  const api = await cluster.api(call);
  let isForced = false;
  await awaitClusterState(call, cluster, {
    name: wanted.name,
    what: isAlive ? "it has left etcd" : "k0s has removed the dead member (up to 6 minutes)",
    seconds: call.workSeconds,
    pollMs,
    until: (observed) => memberOf(observed)?.isJoined !== true,
    why: (observed) => memberOf(observed)?.message ?? "",
    remedy: STUCK,
    async act(observed) {
      const now = memberOf(observed);
      if (now === undefined) return;
      if (!now.isLeaving) await api.setLeave(now.name, true);
      if (isAlive || isForced || now.message !== NO_LEASE) return;
      isForced = true;
      const survivor = await cluster.survivor(call, wanted.name);
      await survivor.etcdLeave(call, now.peerAddress);
    },
  });
}

/**
 * Revokes a leave that has failed. Otherwise, k0s could remove the member later, when no gate
 * protects the quorum.
 */
async function revokeLeave({ call, cluster, wanted }: LeaveTask, wasAlive: boolean): Promise<void> {
  const own = within(call, REVOKE_SECONDS);
  try {
    const observed = await cluster.observeAgain(own);
    const { etcd } = listedOf(wanted, observed);
    // The member has already stopped its etcd to leave, and would not start it again.
    const isGoing = wasAlive && !isVotingInEtcd(wanted, observed);
    if (etcd?.isJoined !== true || isGoing) return;
    await (await cluster.api(own)).setLeave(etcd.name, false);
  } catch (error) {
    warnCall(call, `k0s may still remove ${wanted.name} from etcd: ${errorText(error)}`);
  }
}

async function removeObjects({ call, cluster, wanted }: LeaveTask): Promise<void> {
  const { hostName, role } = wanted;
  const api = await cluster.api(call);
  if (isController(role)) {
    await api.deleteEtcdMember(hostName);
    await api.deleteControlNode(hostName);
  }
  if (isWorker(role)) await api.deleteNode(hostName);
}

/** The inputs of `K0sNode` that a leave needs. */
export type LeavingMember = Pick<
  Inputs,
  "cluster" | "name" | "hostName" | "host" | "address" | "role"
>;

export interface LeavingGuest {
  /** Absent if k0s cannot be stopped there. */
  guest?: Pick<K0sGuestApi, "endMembership">;
  /** It is certain that k0s or its VM is stopped. */
  isStopped: boolean;
  /** Why the guest cannot be reached. */
  silence?: string;
}

/** Removes the member from the cluster, according to what its guest reports now. */
export async function probeAndLeaveCluster(call: Context, wanted: LeavingMember): Promise<void> {
  await call.pool.clusterLock.confirm();
  const leaving = { call, cluster: call.pool.cluster(), rollout: call.pool.rollout(), wanted };
  const isForgotten = call.pool.closed(wanted.host) === "forgotten";
  await leaveCluster({ ...leaving, isForgotten, ...(await probeGuest(call, wanted)) });
}

/** Asks the guest whether its k0s can be stopped, or has stopped already. */
export async function probeGuest(context: Context, wanted: LeavingMember): Promise<LeavingGuest> {
  const { absence, k0s, error } = await contactGuest(context, wanted, true);
  if (k0s !== undefined) {
    refuseImportedLeave(wanted.name, k0s);
    return { guest: guestOf(context, wanted), isStopped: isVmDown({ active: k0s.unit }) };
  }
  if (absence === "not contacted") {
    return { isStopped: false, silence: `${wanted.host} is not contacted` };
  }
  // The VM has restarted without its role and has no unit k0s any more. The former member is dead.
  if (absence !== "silent") return { isStopped: true };
  if (!isUnanswered(error)) throw error;
  // Throws if the hypervisor does not answer, and not the guest.
  await context.pool.get(wanted.host).readAgain(context);
  return { isStopped: false, silence: error.what };
}
