/** The state of a member according to the cluster's API. */
import { lacksPodNetwork } from "../../../clients/kube/duties";
import type { Inputs, State } from "../../../contract/resources/k0sNode";
import type { EtcdMember, KubeNode } from "../../../clients/kube/objects";
import { isStopping } from "../../rollout/announcements";
import { CORDONED } from "../../rollout/drain";
import { labelsAndTaintsOn } from "./labelsAndTaints";
import { DRAINED, DRAINING, isHealthy, isListed } from "../../../clients/k0s/observed";
import type { Observed } from "../../../clients/k0s/observed";
import { pendingOf } from "./vm";
import type { FoundVm } from "./vm";

export type { Inputs, State };

/** The objects of a member in the cluster. */
export interface Listed {
  node: KubeNode | undefined;
  etcd: EtcdMember | undefined;
}

type NodeIdentity = Pick<Inputs, "hostName">;

export function listedOf({ hostName }: NodeIdentity, { nodes, etcd }: Observed): Listed {
  return { node: nodes.get(hostName), etcd: etcd.get(hostName) };
}

export function isReady(wanted: NodeIdentity & Pick<Inputs, "role">, observed: Observed): boolean {
  return isHealthy(wanted.hostName, wanted.role, observed);
}

/** Whether its API answers, so that its vote in etcd counts. */
export function isVoting({ hostName }: NodeIdentity, { etcd, answering }: Observed): boolean {
  return etcd.get(hostName)?.isJoined === true && answering.has(hostName);
}

/** Whether the member runs containers or votes. Another part of it may be down or slow. */
export function isWorking(wanted: NodeIdentity, observed: Observed): boolean {
  return isVoting(wanted, observed) || listedOf(wanted, observed).node?.isReady === true;
}

/**
 * The state after a join has begun. The guest continues the join, and the cluster may not list the
 * member yet.
 */
export const JOINING: State = {
  status: "incomplete",
  memberId: "",
  labels: {},
  taints: [],
  ...vmStateOf(undefined),
};

/**
 * Whether the last join or change was completed. An interrupted one may have left k0s stopped,
 * while the node still counts as Ready.
 */
export const isWhole = (recorded: State | undefined): boolean =>
  recorded !== undefined && recorded.status !== JOINING.status && recorded.pending === "";

/**
 * The state after a refresh. A recorded member with an interrupted join stays `incomplete` until it
 * is ready or has left, because only its `K0sNode` removes its vote. The same applies to a
 * controller with an interrupted leave, whose objects may remain in the API.
 */
export function stateAfter(
  wanted: Inputs,
  observed: Observed,
  found: FoundVm | undefined,
  recorded: State | undefined,
): State | undefined {
  const state = stateOf(wanted, observed, found, recorded);
  if (state !== undefined || recorded === undefined) return state;
  const isKnown = listedOf(wanted, observed).etcd !== undefined;
  if (recorded.status !== JOINING.status && !isKnown) return undefined;
  return { ...JOINING, ...vmStateOf(found) };
}

/**
 * The outputs of `K0sNode`. Undefined if the cluster does not list the member. Remaining objects of
 * a member that left do not count.
 */
export function stateOf(
  wanted: Inputs,
  observed: Observed,
  found?: FoundVm,
  recorded?: State,
): State | undefined {
  const { node, etcd } = listedOf(wanted, observed);
  const isAbsent = node === undefined && etcd?.isJoined !== true;
  const isOff = isStopped(wanted, found);
  if (isAbsent && !isOff) return undefined;
  // A member that has not joined yet gets its labels and taints when it starts.
  const { labels, taints } = isOff ? wanted : { labels: {}, taints: [] };
  return {
    status: isOff ? "stopped" : statusOf(wanted, observed),
    memberId: etcd?.isJoined === true ? etcd.memberId : "",
    ...(node === undefined ? { labels, taints } : labelsAndTaintsOn(node, wanted, recorded)),
    ...vmStateOf(found),
  };
}

/** The state of a member that stops with the API. Only its VM can be read. */
export function stateWithoutApi(
  wanted: Inputs,
  found: FoundVm | undefined,
  recorded: State,
): State {
  const { labels, taints } = wanted;
  const stopped = isStopped(wanted, found) && { status: "stopped", labels, taints };
  return { ...recorded, ...vmStateOf(found), ...stopped };
}

export function vmStateOf(
  found: FoundVm | undefined,
): Pick<State, "pending" | "running" | "runner" | "stale"> {
  if (found === undefined) return { pending: "", running: true, runner: "", stale: false };
  const { running, runner, stale } = found.state;
  return { pending: pendingOf(found), running, runner, stale };
}

/** The status after an update, which does not end the drain of a hypervisor. */
export function statusAfter({ vm }: Inputs, state: State | undefined): string {
  if (vm?.running === false) return "stopped";
  return ["draining", "drained"].find((status) => status === state?.status) ?? "ready";
}

function isStopped({ vm }: Inputs, found: FoundVm | undefined): boolean {
  return vm?.running === false && found?.state.running === false;
}

function statusOf(wanted: Inputs, observed: Observed): string {
  const { node, etcd } = listedOf(wanted, observed);
  if (!isListed(wanted.hostName, wanted.role, observed)) return "incomplete";
  if ([node, etcd].some((one) => one?.isBeingDeleted === true)) return "being deleted";
  if (!isReady(wanted, observed) || (node && lacksPodNetwork(node))) return "not ready";
  const has = (key: string): boolean =>
    [node, etcd].some((one) => one?.annotations[key] !== undefined);
  if (has(DRAINED)) return has(DRAINING) ? "draining" : "drained";
  const isLeftClosed = node && (node.annotations[CORDONED] !== undefined || isStopping(node));
  return isLeftClosed === true ? "cordoned" : "ready";
}
