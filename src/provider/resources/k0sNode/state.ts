/** The state of a member according to the cluster's API. */
import { lacksPodNetwork } from "../../../clients/kube/duties";
import type { Inputs, State } from "../../../contract/resources/k0sNode";
import type { EtcdMember, KubeNode } from "../../../clients/kube/objects";
import { hasPodSettingsRecord } from "../../../clients/kube/podSettings";
import { hasStoppingLabel } from "../../rollout/announcements";
import { CORDON_ANNOTATION } from "../../rollout/drain";
import { managedLabelsAndTaints } from "./labelsAndTaints";
import { DRAINED, DRAINING_KEY, isMemberHealthy, isK0sMember } from "../../../clients/k0s/observed";
import type { K0sState } from "../../../clients/k0s/observed";
import { vmChange } from "./vm";
import type { FoundMemberVm } from "./vm";

export type { Inputs, State };

/** The objects of a member in the cluster. */
export interface NodeAndEtcdMember {
  node: KubeNode | undefined;
  etcd: EtcdMember | undefined;
}

type NodeIdentity = Pick<Inputs, "hostName">;

export function listedOf({ hostName }: NodeIdentity, { nodes, etcd }: K0sState): NodeAndEtcdMember {
  return { node: nodes.get(hostName), etcd: etcd.get(hostName) };
}

export function isReady(wanted: NodeIdentity & Pick<Inputs, "role">, observed: K0sState): boolean {
  return isMemberHealthy(wanted.hostName, wanted.role, observed);
}

export function isVotingInEtcd({ hostName }: NodeIdentity, { etcd, answering }: K0sState): boolean {
  return etcd.get(hostName)?.isJoined === true && answering.has(hostName);
}

/** Whether the member runs containers or votes. Another part of it may be down or slow. */
export function isMemberWorking(wanted: NodeIdentity, observed: K0sState): boolean {
  return isVotingInEtcd(wanted, observed) || listedOf(wanted, observed).node?.isReady === true;
}

/**
 * The state after a join has begun. The guest continues the join, and the cluster may not list the
 * member yet.
 */
export const JOINING_STATE: State = {
  status: "incomplete",
  memberId: "",
  labels: {},
  taints: [],
  ...nodeVmOutputs(undefined),
};

/**
 * Whether the last join or change was completed. An interrupted one may have left k0s stopped,
 * while the node still counts as Ready.
 */
export const isWhole = (recorded: State | undefined): boolean =>
  recorded !== undefined && recorded.status !== JOINING_STATE.status && recorded.pending === "";

/**
 * The state after a refresh. A recorded member with an interrupted join stays `incomplete` until it
 * is ready or has left, because only its `K0sNode` removes its vote. The same applies to a
 * controller with an interrupted leave, whose objects may remain in the API.
 */
export function refreshedNodeState(
  wanted: Inputs,
  observed: K0sState,
  found: FoundMemberVm | undefined,
  recorded: State | undefined,
): State | undefined {
  const state = k0sNodeState(wanted, observed, found, recorded);
  if (state !== undefined || recorded === undefined) return state;
  const isKnown = listedOf(wanted, observed).etcd !== undefined;
  if (recorded.status !== JOINING_STATE.status && !isKnown) return undefined;
  return { ...JOINING_STATE, ...nodeVmOutputs(found) };
}

/**
 * The outputs of `K0sNode`. Undefined if the cluster does not list the member. Remaining objects of
 * a member that left do not count.
 */
export function k0sNodeState(
  wanted: Inputs,
  observed: K0sState,
  found?: FoundMemberVm,
  recorded?: State,
): State | undefined {
  const { node, etcd } = listedOf(wanted, observed);
  const isAbsent = node === undefined && etcd?.isJoined !== true;
  const isOff = isStopped(wanted, found);
  if (isAbsent && !isOff) return undefined;
  // A member that has not joined yet gets its labels and taints when it starts.
  const { labels, taints } = isOff ? wanted : { labels: {}, taints: [] };
  const ofVm = nodeVmOutputs(found);
  const mayHaveStalePods = !isOff && ofVm.pending === "" && hasPodSettingsRecord(node);
  return {
    status: isOff ? "stopped" : statusOf(wanted, observed),
    memberId: etcd?.isJoined === true ? etcd.memberId : "",
    ...(node === undefined ? { labels, taints } : managedLabelsAndTaints(node, wanted, recorded)),
    ...ofVm,
    ...(mayHaveStalePods && { pending: "pods" }),
  };
}

/** The state of a member that stops with the API. Only its VM can be read. */
export function nodeStateWithoutApi(
  wanted: Inputs,
  found: FoundMemberVm | undefined,
  recorded: State,
): State {
  const { labels, taints } = wanted;
  const stopped = isStopped(wanted, found) && { status: "stopped", labels, taints };
  return { ...recorded, ...nodeVmOutputs(found), ...stopped };
}

export function nodeVmOutputs(
  found: FoundMemberVm | undefined,
): Pick<State, "pending" | "running" | "runner" | "stale"> {
  if (found === undefined) return { pending: "", running: true, runner: "", stale: false };
  const { running, runner, stale } = found.state;
  return { pending: vmChange(found), running, runner, stale };
}

/** The status after an update, which does not end the drain of a hypervisor. */
export function predictNodeStatus({ vm }: Inputs, state: State | undefined): string {
  if (vm?.running === false) return "stopped";
  return ["draining", "drained"].find((status) => status === state?.status) ?? "ready";
}

function isStopped({ vm }: Inputs, found: FoundMemberVm | undefined): boolean {
  return vm?.running === false && found?.state.running === false;
}

function statusOf(wanted: Inputs, observed: K0sState): string {
  const { node, etcd } = listedOf(wanted, observed);
  if (!isK0sMember(wanted.hostName, wanted.role, observed)) return "incomplete";
  if ([node, etcd].some((one) => one?.isBeingDeleted === true)) return "being deleted";
  if (!isReady(wanted, observed) || (node && lacksPodNetwork(node))) return "not ready";
  const has = (key: string): boolean =>
    [node, etcd].some((one) => one?.annotations[key] !== undefined);
  if (has(DRAINED)) return has(DRAINING_KEY) ? "draining" : "drained";
  const isLeftClosed =
    node && (node.annotations[CORDON_ANNOTATION] !== undefined || hasStoppingLabel(node));
  return isLeftClosed === true ? "cordoned" : "ready";
}
