/** Drains a node: cordons it and evicts its pods. Evictions respect PodDisruptionBudgets. */
import { plural } from "../../contract/plural";
import { ProviderError, errorText } from "../../base/errors";
import { warnCall } from "../../clients/host/operation";
import type { Call } from "../../clients/host/operation";
import type { DrainConfig } from "../../contract/resources/config";
import { PollAgain, poll, withCancelGrace, within } from "../../base/wait";
import { DRAINED } from "../../clients/k0s/observed";
import { retryUntilReachable } from "../../clients/k0s/waiting";
import type { KubeApi } from "../../clients/kube/client";
import { isMultiplePdbError, isTooManyRequests } from "../../clients/kube/failure";
import type { KubeNode, Pod } from "../../clients/kube/objects";
import { announceAgain, hasStoppingLabel } from "./announcements";
import {
  ADD_NODE_REMEDY,
  findFinalizerDelays,
  podsToEnd,
  withOperatorRemedy,
} from "./drainForecast";
import {
  describeBlockedEviction,
  isEvictionBlocked,
  podsToEvictNext,
  podName,
  drainRefusal,
  podVerdict,
} from "./podRules";
import { hasLostClusterLock } from "./clusterLock";
import { toleratesSomeTarget } from "../../clients/kube/podPlacement";
import type { TargetNode } from "../../clients/kube/podPlacement";

/**
 * Annotation of nodes that the provider has cordoned. Nodes that people have cordoned stay
 * cordoned.
 */
export const CORDON_ANNOTATION = "pulumi-microvm/cordoned";

export const isCordonedByOthers = ({ isUnschedulable, annotations }: KubeNode): boolean =>
  isUnschedulable && annotations[CORDON_ANNOTATION] === undefined;

const RETRY_MS = 2_000;
/**
 * The scheduler may bind pods for a moment after the cordon, so the drain also waits for the pods
 * of the second list.
 */
const COUNTED_LISTS = 2;
/** Requests may end this long after the drain's limit, so that the error names the pods. */
const LAST_REQUESTS_SECONDS = 30;
/** How many evictions run in parallel. */
const AT_ONCE = 8;
/** The limit for making a node schedulable again after a run was cancelled. */
export const UNCORDON_SECONDS = 30;
/**
 * The same limit after a failure. It is longer, because the only controller may just have
 * restarted.
 */
const RETURN_SECONDS = 120;
/** How many pods one message names. */
const NAMED = 5;

const CHANGE_BUDGET =
  "Change the budget, add replicas elsewhere, or raise cluster.drain.timeout; then run up again.";

const AWAIT_PODS =
  "See why with kubectl describe pod. For a long terminationGracePeriodSeconds, raise " +
  "cluster.drain.timeout. Then repeat the command.";

type Api = Pick<KubeApi, "patchNode" | "listPods" | "listBudgets" | "evict">;

export interface Drain {
  /** Creates a client with the limits of a call. */
  api: (call: Call) => Promise<Api>;
  node: KubeNode;
  rules: DrainConfig;
  /** The other nodes that take pods. */
  targets: readonly TargetNode[];
  /**
   * The node leaves the cluster, so all pods must go. Otherwise, pods that cannot move stay and
   * start again with the node: an eviction is useless, and a budget could block it forever.
   */
  isLeaving?: boolean;
  /** Called before each round of evictions. Throws to end the drain. */
  beforeEvictions?: () => Promise<void>;
  retryMs?: number | undefined;
}

/**
 * Cordons a node and evicts its pods. Throws before any change if the rules forbid that. After a
 * failure, the node is schedulable again.
 */
export async function cordonAndDrainNode(call: Call, wanted: Drain): Promise<void> {
  const { node, rules } = wanted;
  const limited = (seconds: number): Call => ({
    ...call,
    deadline: Math.min(call.deadline, Date.now() + seconds * 1000),
  });
  const draining = limited(rules.timeoutSeconds);
  const api = await wanted.api(limited(rules.timeoutSeconds + LAST_REQUESTS_SECONDS));
  refuseIfNotAllowed(wanted, podsToEnd(await api.listPods(node.name), wanted));
  await cordonNode(api, node);
  try {
    await evictUntilEmpty(draining, api, wanted);
  } catch (error) {
    await uncordonEvenIfCancelled(call, wanted);
    throw error;
  }
}

/**
 * Whether only a finalizer keeps an evicted pod. It counts as finished once its containers have
 * ended, but a StatefulSet replaces it only when it is gone.
 */
const isHeldByFinalizer = (pod: Pod): boolean =>
  pod.isFinished && pod.isTerminating && findFinalizerDelays([pod]).length > 0;

function refuseIfNotAllowed({ node, rules }: Drain, pods: readonly Pod[]): void {
  const refusal = drainRefusal(pods, rules);
  if (refusal === undefined) return;
  throw new ProviderError(
    "checks",
    `${node.name}: the node is not drained, because of ${refusal.what}`,
    refusal.remedy,
  );
}

/** Marks the node as cordoned by the provider, unless it is cordoned already. */
export async function cordonNode(api: Pick<Api, "patchNode">, node: KubeNode): Promise<KubeNode> {
  if (node.isUnschedulable) return node;
  const annotations = { [CORDON_ANNOTATION]: "draining" };
  return api.patchNode(node.name, { unschedulable: true, annotations });
}

/**
 * Uncordons a node that the provider has cordoned, and lets it announce addresses again. It stays
 * cordoned if an operator has drained its hypervisor in the meantime.
 */
export async function uncordonNode(api: Pick<Api, "patchNode">, name: string): Promise<KubeNode> {
  const node = await api.patchNode(name, {
    unschedulable: false,
    annotations: { [CORDON_ANNOTATION]: null },
  });
  return node.annotations[DRAINED] === undefined
    ? announceAgain(api, node)
    : api.patchNode(name, { unschedulable: true });
}

/**
 * Uncordons a node that the provider has cordoned, even if the call was cancelled, because nothing
 * else would do it. If the API does not answer, the next update of the member uncordons the node.
 */
export async function uncordonEvenIfCancelled(
  call: Call,
  { api, node }: Pick<Drain, "api" | "node">,
): Promise<void> {
  if (hasLostClusterLock(call)) return;
  const staysCordoned = isCordonedByOthers(node);
  if (staysCordoned && !hasStoppingLabel(node)) return;
  const own = withCancelGrace(within(call, RETURN_SECONDS), UNCORDON_SECONDS);
  const doing = `waiting for the API, to make ${node.name} schedulable again`;
  try {
    await retryUntilReachable(own, { name: node.name, doing }, async () =>
      staysCordoned ? announceAgain(await api(own), node) : uncordonNode(await api(own), node.name),
    );
  } catch (error) {
    warnCall(call, `${node.name} stays cordoned: ${errorText(error)}`);
  }
}

/**
 * Evicts the pods of a cordoned node, and waits until they are gone. Ignores pods that start
 * later: pods that tolerate every taint, or name the node, come back at once.
 */
async function evictUntilEmpty(call: Call, api: Api, wanted: Drain): Promise<void> {
  const { node, rules, retryMs = RETRY_MS } = wanted;
  const awaited = new Set<string>();
  const { signal, deadline } = call;
  await poll({ name: node.name, signal, deadline, pauseMs: retryMs }, async ({ count }) => {
    const listed = await api.listPods(node.name);
    const found = podsToEnd(listed, wanted);
    if (count <= COUNTED_LISTS) for (const { uid } of found) awaited.add(uid);
    const pods = [...found, ...listed.filter(isHeldByFinalizer)].filter(({ uid }) =>
      awaited.has(uid),
    );
    if (pods.length === 0) return;
    refuseIfNotAllowed(wanted, pods);
    await wanted.beforeEvictions?.();
    const next = podsToEvictNext(pods);
    const toEvict = (pod: Pod): boolean => podVerdict(pod, rules) === "evict";
    const stuck = await stuckOf(api, wanted, pods.filter(toEvict));
    const blocked = stuck.length > 0 ? stuck : await evictAll(api, next.filter(toEvict));
    call.status(
      `draining ${node.name}: ${plural(pods.length, "pod")} left` +
        (blocked.length === 0 ? "" : `, ${blocked.length} held by PodDisruptionBudgets`),
    );
    return new PollAgain(() => timedOut(call, wanted, next, blocked));
  });
}

/**
 * The pods that cannot move and that a budget holds. No replacement can free them, so the drain
 * will probably fail, and evicts nothing while there are any. It still waits: k0s removes the
 * budget of CoreDNS some seconds after the last other node has left.
 */
async function stuckOf(api: Api, { targets }: Drain, pods: readonly Pod[]): Promise<Pod[]> {
  const bound = pods.filter((pod) => !toleratesSomeTarget(pod, targets));
  const budgets = bound.length === 0 ? [] : await api.listBudgets();
  return bound.filter((pod) => isEvictionBlocked(pod, budgets));
}

/**
 * Returns the pods whose eviction is not allowed now. A pod may have several budgets for a short
 * time, because Rook replaces the budgets of its OSDs while one of them is down.
 */
async function evictAll(api: Api, pods: readonly Pod[]): Promise<Pod[]> {
  const blocked: Pod[] = [];
  for (let from = 0; from < pods.length; from += AT_ONCE) {
    await Promise.all(
      pods.slice(from, from + AT_ONCE).map(async (pod) => {
        try {
          await api.evict(pod);
        } catch (error) {
          if (!isTooManyRequests(error) && !isMultiplePdbError(error)) throw error;
          blocked.push(pod);
        }
      }),
    );
  }
  return blocked;
}

async function timedOut(
  call: Call,
  { api, node, rules, targets }: Drain,
  pods: readonly Pod[],
  blocked: readonly Pod[],
): Promise<ProviderError> {
  const own = within(call, UNCORDON_SECONDS);
  const budgets = blocked.length === 0 ? [] : await (await api(own)).listBudgets();
  const left =
    blocked.length === 0
      ? `pods that do not end: ${pods.slice(0, NAMED).map(podName).join(", ")}`
      : blocked
          .slice(0, NAMED)
          .map((pod) => describeBlockedEviction(pod, budgets))
          .join("; ");
  const more = (blocked.length === 0 ? pods : blocked).length - NAMED;
  // This counts as a refusal: the node is as before, and other members may still change.
  return new ProviderError(
    "checks",
    `${node.name}: the drain did not end in ${rules.timeoutSeconds} s: ${left}` +
      (more > 0 ? `, and ${more} more` : ""),
    blocked.length === 0
      ? remedyForEndingPods(pods)
      : withOperatorRemedy(remedyForBudgets(blocked, targets), blocked.slice(0, NAMED), budgets),
  );
}

const remedyForBudgets = (blocked: readonly Pod[], targets: readonly TargetNode[]): string =>
  blocked.every((pod) => toleratesSomeTarget(pod, targets)) ? CHANGE_BUDGET : ADD_NODE_REMEDY;

/** For pods that are evicted, and are still there. */
function remedyForEndingPods(pods: readonly Pod[]): string {
  const [held] = findFinalizerDelays(pods);
  return held === undefined ? AWAIT_PODS : `The drain waits for ${held.what}. ${held.remedy}`;
}
