/**
 * Every change of a member goes through these steps: check that the cluster allows it, drain the
 * nodes, move their addresses of Services, make the change, wait until the members are Ready, make
 * the nodes schedulable, wait until their pod network and their daemons of Ceph work.
 *
 * The start of a stopped member does not wait for Rook, because its OSDs may need the monitors of
 * the next member. A ready agent of Cilium may still lack the module `vxlan`, so a test pod must
 * get an address. A join and `undrain` skip that test.
 */
import { k0sLogRemedy } from "../../base/remedies";
import { isController, isWorker } from "../../contract/names";
import type { K0sRole } from "../../contract/names";
import { stopsApi } from "../../contract/stoppedCluster";
import type { ClusterConfig } from "../../contract/resources/config";
import { ProviderError, isCheckError } from "../../base/errors";
import type { Call } from "../../clients/host/operation";
import { warnCall } from "../../clients/host/operation";
import { DUTIES_KEY, isPodNetwork, dutyTitle, recordedNodeDuties } from "../../clients/kube/duties";
import { ApiFailure } from "../../clients/kube/failure";
import { moveServiceAddresses } from "./announcements";
import {
  CORDON_ANNOTATION,
  cordonNode,
  cordonAndDrainNode,
  isCordonedByOthers,
  uncordonNode,
  uncordonEvenIfCancelled,
} from "./drain";
import { requireConfirmedPvcLosses, requirePodsMayEnd } from "./endingPods";
import type { ConfirmedCall, NodeShutdown } from "./endingPods";
import { gateAll } from "./gate";
import type { MemberToDisrupt, GroupGateOptions, MemberAccess } from "./gate";
import type { KubeApi } from "../../clients/kube/client";
import type { KubeNode } from "../../clients/kube/objects";
import { otherSchedulableNodes } from "../../clients/k0s/members";
import { DRAINED, isMemberHealthy } from "../../clients/k0s/observed";
import type { RolloutAction } from "./planBlockers";
import { NOT_BACK } from "./planText";
import { awaitClusterState } from "../../clients/k0s/waiting";
import type { MemberRollout } from "./rollout";

/** Five minutes. If the check gave up earlier, the next attempt would have to drain again. */
const DRAINED_ATTEMPTS = 100;

export interface DisruptedMember extends MemberToDisrupt {
  role: K0sRole;
  /** The site stops this member, so nothing waits for it to become Ready. */
  isStopped?: boolean;
}

/**
 * What a change does to the members. `restart`: they go down and come back. `stop`: they stay down.
 * `live`: they keep running. `start`: they are down and come up. Only `restart` and `stop` drain
 * the nodes.
 */
export type DisruptionEffect = "restart" | "stop" | "live" | "start";

export interface MemberDisruption {
  /** `workSeconds` limits the wait until the members are Ready again. */
  call: ConfirmedCall & { workSeconds: number };
  cluster: MemberAccess;
  rollout: MemberRollout;
  /** The members that go down together. */
  members: readonly DisruptedMember[];
  /** What the gate checks. */
  action: RolloutAction;
  /** Default: restart. */
  effect?: DisruptionEffect;
  /** The members come back without their nodes, so all pods must go. */
  isLeaving?: boolean;
  /** Only k0s restarts, so the pods that are not evicted keep running. */
  keepsContainers?: boolean;
  pollMs?: number;
}

/** Whether the site stops these members and the API. Then there is nothing to ask or to drain. */
export function areStoppedWithApi(
  config: Pick<ClusterConfig, "members">,
  members: readonly DisruptedMember[],
): boolean {
  return members.every(({ isStopped }) => isStopped) && stopsApi(Object.values(config.members));
}

/**
 * Makes a change that the cluster allows. Checks this before and after the drain.
 *
 * After a failure, the nodes become schedulable again. A member that did not come back is not
 * Ready, so it gets no pods. After a cancellation, the nodes stay cordoned until the next `up`,
 * because the host continues the change and may still stop the members.
 *
 * `change` receives a function that repeats the check. It must call this function after each wait.
 */
export async function disruptMembers<T>(
  disruption: MemberDisruption,
  change: (requireAllowed: () => Promise<void>) => Promise<T>,
): Promise<T> {
  const { call, cluster, rollout, members, action, effect = "restart" } = disruption;
  if (areStoppedWithApi(cluster.config, members)) return change(() => Promise.resolve());
  // Other changes that pass the gate meanwhile must count these members as down.
  const taken: string[] = [];
  const onOpen = (names: readonly string[]): void => {
    taken.push(...names);
    for (const name of names) rollout.goingDown.add(name);
  };
  const gated = { ...disruption, wanted: members, areDown: effect === "start" };
  await gateAll({ ...gated, onOpen }, action);
  const nodes: KubeNode[] = [];
  const api = (own: Call): Promise<KubeApi> => cluster.api(own);
  const uncordonAll = (): Promise<unknown> =>
    Promise.all(nodes.splice(0).map((node) => uncordonEvenIfCancelled(call, { api, node })));
  let staysCordoned = false;
  try {
    const shutdown = await shutdownOf(disruption);
    await requirePodsMayEnd({ ...disruption, waits: true }, shutdown);
    if (disruption.isLeaving !== true) {
      const record = async (node: KubeNode) => recordDuties(await api(call), node, effect);
      await Promise.all((await nodesOf(disruption)).map(record));
    }
    if (shutdown.nodes.length > 0) await drainAll(disruption, shutdown, nodes);
    if (nodes.length > 0) {
      // After the drain, so that the nodes that have taken the pods can announce their Services.
      const labelled = await moveServiceAddresses(call, await api(call), nodes);
      nodes.splice(0, nodes.length, ...labelled);
    }
    // A drain takes minutes, in which other members can fail.
    if (nodes.length > 0) await gateAll({ ...gated, attempts: DRAINED_ATTEMPTS }, action);
    if (nodes.length > 0) await requireConfirmedPvcLosses(call, await api(call), shutdown);
    const result = await change(() => requireOpen(gated, action)).catch((error: unknown) => {
      staysCordoned = call.signal.aborted;
      throw error;
    });
    // A node counts as Ready for a while after its VM has stopped, so it stays cordoned. The node
    // is uncordoned when the VM next starts.
    staysCordoned = effect === "stop";
    if (staysCordoned) return result;
    await awaitMembersReady(disruption);
    // An evicted OSD returns only to a schedulable node.
    await uncordonAll();
    await awaitDuties(disruption);
    return result;
  } finally {
    if (!staysCordoned) await uncordonAll();
    for (const name of taken) rollout.goingDown.delete(name);
    cluster.forget();
  }
}

/**
 * Repeats the check. Waits only for members that are joining, because other members that are down
 * may need the slot of this change. Throws `late` if the check fails, so that the caller starts
 * again.
 */
async function requireOpen(gated: GroupGateOptions, action: RolloutAction): Promise<void> {
  try {
    await gateAll({ ...gated, attempts: 1 }, action);
  } catch (error) {
    throw isCheckError(error) ? new ProviderError("late", error.what, error.remedy) : error;
  }
}

/** The nodes whose pods the change ends. */
async function shutdownOf(disruption: MemberDisruption): Promise<NodeShutdown> {
  const { call, cluster, members, effect = "restart", isLeaving, keepsContainers } = disruption;
  if (effect !== "restart" && effect !== "stop") return { nodes: [] };
  const nodes = await nodesOf(disruption);
  if (keepsContainers !== true) return { nodes, isLeaving };
  return { nodes, isLeaving, onlyTo: otherSchedulableNodes(members, await cluster.members(call)) };
}

/** Adds the nodes to `nodes` before it cordons them, so that the caller can uncordon them. */
async function drainAll(
  disruption: MemberDisruption,
  shutdown: NodeShutdown,
  nodes: KubeNode[],
): Promise<void> {
  const { call, cluster } = disruption;
  // Pods on a node that is not Ready cannot be evicted gracefully.
  nodes.push(...shutdown.nodes.filter(({ isReady }) => isReady));
  const api = await cluster.api(call);
  // Cordons all nodes first. Otherwise, pods could move to a node that is drained next.
  const cordoned = await Promise.all(nodes.map((node) => cordonNode(api, node)));
  await drainCordonedNodes(disruption, { ...shutdown, nodes: cordoned });
}

/** Duties that an earlier change has broken stay recorded, because this one should repair them. */
async function recordDuties(api: KubeApi, node: KubeNode, effect: DisruptionEffect): Promise<void> {
  const isDown = effect === "start" || !node.isReady;
  if (isDown && node.annotations[DUTIES_KEY] !== undefined) return;
  const missing = recordedNodeDuties(node).filter((one) =>
    node.missingDuties?.includes(dutyTitle(one)),
  );
  // Evicted pods do not return to a node that stays cordoned. Stopped members start one at a time,
  // and the OSD of the first may need the monitors of the others.
  const podsReturn =
    !isDown &&
    effect !== "stop" &&
    !isCordonedByOthers(node) &&
    node.annotations[DRAINED] === undefined;
  const duties = [...(await api.workingDuties(node)), ...missing].filter(
    (one) => podsReturn || isPodNetwork(one),
  );
  if (duties.length === 0 && node.annotations[DUTIES_KEY] === undefined) return;
  await api.patchNode(node.name, { annotations: { [DUTIES_KEY]: JSON.stringify(duties) } });
}

/** Drains nodes that come back. Pods that no other node takes start again with their nodes. */
export async function drainCordonedNodes(
  {
    call,
    cluster,
    members,
    pollMs,
  }: Omit<MemberDisruption, "call" | "action"> & { call: ConfirmedCall },
  shutdown: NodeShutdown,
): Promise<void> {
  const { nodes, isLeaving = false } = shutdown;
  if (nodes.length === 0) return;
  const targets = otherSchedulableNodes(members, await cluster.members(call));
  if (targets.length === 0 && !isLeaving) {
    call.status("pods are not evicted: there is no other node for them");
    return;
  }
  const { drain: rules } = cluster.config;
  for (const node of nodes) {
    call.status(`draining ${node.name}`);
    await cordonAndDrainNode(call, {
      api: (own) => cluster.api(own),
      node,
      rules,
      targets,
      isLeaving,
      beforeEvictions: async () =>
        requireConfirmedPvcLosses(call, await cluster.api(call), shutdown),
      retryMs: pollMs,
    });
  }
}

async function nodesOf({ call, cluster, members }: MemberDisruption): Promise<KubeNode[]> {
  const observed = await cluster.observe(call);
  return members.flatMap(({ hostName }) => observed.nodes.get(hostName) ?? []);
}

/**
 * Waits until the members are healthy. A node counts as Ready for a while after its kubelet has
 * stopped, so this also waits until the kubelet renews its lease. That can precede its report of a
 * new boot. So a node with duties that still shows the previous boot must renew it twice.
 */
export async function awaitMembersReady(disruption: MemberDisruption): Promise<void> {
  const { call, cluster, members, effect, pollMs } = disruption;
  const leases = new Map<string, Set<string | undefined>>();
  const renewed = new Set<string>();
  const isBack = (name: string, role: K0sRole): boolean =>
    effect === "live" || !isWorker(role) || renewed.has(name);
  const expected = members.filter(({ isStopped }) => isStopped !== true);
  await Promise.all(
    expected.map(({ name, hostName, role }) =>
      awaitClusterState(call, cluster, {
        name,
        what: isController(role) ? "its API answers again" : "its node is Ready again",
        seconds: call.workSeconds,
        pollMs,
        until: (observed) => isMemberHealthy(hostName, role, observed) && isBack(name, role),
        why: ({ nodes }) => nodes.get(hostName)?.notReady ?? "",
        act: async ({ nodes }) => {
          if (isBack(name, role)) return;
          const now = await (await cluster.api(call)).kubeletRenewal(hostName);
          const seen = leases.get(name) ?? new Set([now]);
          leases.set(name, now === undefined ? seen : seen.add(now));
          const node = nodes.get(hostName);
          const isSameBoot =
            node && recordedNodeDuties(node).some((one) => one.bootId === node.bootId);
          if (seen.size > (isSameBoot === true ? 2 : 1)) renewed.add(name);
        },
        remedy: `No other member was changed after it. ${k0sLogRemedy(name)}`,
      }),
    ),
  );
}

/** Waits until the recorded duties of the members work in this boot, and removes the records. */
export async function awaitDuties({
  call,
  cluster,
  members,
  pollMs,
}: Omit<MemberDisruption, "action" | "rollout">): Promise<void> {
  const working = members.filter(({ role, isStopped }) => isWorker(role) && isStopped !== true);
  for (const { name, hostName } of working) {
    const before = (await cluster.observe(call)).nodes.get(hostName);
    const hadNetwork = before !== undefined && recordedNodeDuties(before).some(isPodNetwork);
    const isProbed = hadNetwork && (await startProbe(call, await cluster.api(call), hostName));
    if (isProbed) cluster.forget();
    const { nodes } = await awaitClusterState(call, cluster, {
      name,
      what: "its pod network and its storage work again",
      seconds: call.workSeconds,
      podsOf: hostName,
      pollMs,
      until: ({ nodes }) => {
        const node = nodes.get(hostName);
        return node?.isReady === true && node.missingDuties === undefined;
      },
      act: async ({ nodes }) => {
        // An interrupted run has left the cordon.
        const isOurs = nodes.get(hostName)?.annotations[CORDON_ANNOTATION] !== undefined;
        if (isOurs) await uncordonNode(await cluster.api(call), hostName);
      },
      why: ({ nodes }) =>
        `not ready: ${nodes.get(hostName)?.missingDuties?.join(", ") ?? "its node"}`,
      remedy: `No other member was changed after it. Repair that, or undo the change: ${NOT_BACK}`,
    });
    if (isProbed) await (await cluster.api(call)).resetNetworkProbe(hostName, false);
    if (nodes.get(hostName)?.annotations[DUTIES_KEY] === undefined) continue;
    await (await cluster.api(call)).patchNode(hostName, { annotations: { [DUTIES_KEY]: null } });
  }
}

/** The statuses with which admission controllers deny a request. */
const DENIED = [400, 403, 422];

/** Returns false if a policy of the cluster refuses the pod. That must not prevent all restarts. */
async function startProbe(call: Call, api: KubeApi, node: string): Promise<boolean> {
  try {
    await api.resetNetworkProbe(node, true);
    return true;
  } catch (error) {
    const isPolicy =
      error instanceof ApiFailure && (DENIED.includes(error.code) || /webhook/.test(error.message));
    if (!isPolicy) throw error;
    warnCall(call, `${node}: no pod tests its network, so only its agent counts: ${error.message}`);
    return false;
  }
}
