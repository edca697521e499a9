/**
 * Which pods of a node a drain evicts, leaves or refuses: the rules of kubectl. Pure.
 *
 * A pod that only a selector, an affinity or a local volume ties to its node is evicted, so that
 * the budgets of Ceph's OSDs hold. System-critical pods go last.
 */
import { HOLDER_LABEL } from "../../backups/contract";
import type { FaultAndRemedy } from "../../contract/faults";
import { plural } from "../../contract/plural";
import type { DrainConfig } from "../../contract/resources/config";
import { isHolderPod } from "../../pvcs/clients";
import { selects } from "../../clients/kube/objects";
import type { DisruptionBudget, Pod } from "../../clients/kube/objects";
import { isNetworkProbePod } from "../../clients/kube/networkProbe";

export type DrainRules = Pick<DrainConfig, "localStorage" | "unmanagedPods">;

/** `wait`: the pod is already ending. `leave`: the drain ignores the pod. */
export type PodDrainVerdict = "evict" | "wait" | "leave" | "local-storage" | "unmanaged";

/** Decides what a drain does with a pod. `unmanaged` and `local-storage` are refusals. */
export function podVerdict(pod: Pod, { localStorage, unmanagedPods }: DrainRules): PodDrainVerdict {
  if (pod.isFinished || pod.isMirror || pod.controller === "DaemonSet") return "leave";
  if (isNetworkProbePod(pod)) return "leave";
  if (pod.isTerminating) return "wait";
  // Without the holder of a move, its PVC goes, and its app starts empty.
  if (isHolderPod(pod) && pod.labels[HOLDER_LABEL] !== "move") return "evict";
  if (pod.controller === undefined && unmanagedPods === "refuse") return "unmanaged";
  if (pod.emptyDirs.length > 0 && localStorage === "refuse") return "local-storage";
  return "evict";
}

/** Whether a budget forbids the eviction now. Budgets count only pods that are ready. */
export function isEvictionBlocked(pod: Pod, budgets: readonly DisruptionBudget[]): boolean {
  return pod.isReady && budgetsOf(pod, budgets).some(({ allowed }) => allowed === 0);
}

/**
 * The pods that must end next. Pods with a system-critical priority end last. Ceph's OSDs have this
 * priority, and other pods write to Ceph volumes until those pods end.
 */
export function podsToEvictNext(pods: readonly Pod[]): readonly Pod[] {
  const others = pods.filter(({ isSystemCritical }) => !isSystemCritical);
  return others.length === 0 ? pods : others;
}

export const podName = ({ namespace, name }: Pick<Pod, "namespace" | "name">): string =>
  `${namespace}/${name}`;

/** NAMESPACE/NAME of the pod's workload. A ReplicaSet has its Deployment's name, and a hash. */
export function podAppName({ namespace, name, labels, owner }: Pod): string {
  const hash = labels["pod-template-hash"];
  const own = owner?.name ?? name;
  return `${namespace}/${hash === undefined ? own : own.replace(`-${hash}`, "")}`;
}

/** The pods whose eviction the site forbids, and the remedy. Undefined if there are none. */
export function drainRefusal(pods: readonly Pod[], rules: DrainRules): FaultAndRemedy | undefined {
  const those = (verdict: PodDrainVerdict): string[] =>
    pods.filter((pod) => podVerdict(pod, rules) === verdict).map(podName);
  const local = those("local-storage");
  const unmanaged = those("unmanaged");
  if (local.length + unmanaged.length === 0) return undefined;
  const part = (names: string[], why: string): string[] =>
    names.length === 0 ? [] : [`${why}: ${names.join(", ")}`];
  const keys = [
    ...(local.length === 0 ? [] : ["cluster.drain.localStorage: delete"]),
    ...(unmanaged.length === 0 ? [] : ["cluster.drain.unmanagedPods: delete"]),
  ];
  return {
    what: [
      ...part(local, "pods with data in an emptyDir volume"),
      ...part(unmanaged, "pods that no controller creates again"),
    ].join("; "),
    remedy: `Remove these pods, or set ${keys.join(" and ")} in the site.`,
  };
}

export function budgetsOf(pod: Pod, budgets: readonly DisruptionBudget[]): DisruptionBudget[] {
  return budgets.filter(
    ({ namespace, selector }) =>
      namespace === pod.namespace && selector !== undefined && selects(selector, pod.labels),
  );
}

/** `default/web-1: PodDisruptionBudget default/web needs 2 healthy pods and has 2` */
export function describeBlockedEviction(pod: Pod, budgets: readonly DisruptionBudget[]): string {
  return `${podName(pod)}: ${whyBlocked(budgetsOf(pod, budgets))}`;
}

/** `budgets`: the budgets that select the pod. */
function whyBlocked(budgets: readonly DisruptionBudget[]): string {
  const [budget, ...more] = budgets;
  if (more.length > 0) {
    const names = budgets.map(podName).join(", ");
    return `Kubernetes evicts no pod with several PodDisruptionBudgets: ${names}`;
  }
  if (budget?.allowed !== 0) return "Kubernetes does not allow its eviction now";
  const { needed, healthy } = budget;
  const pods = plural(needed, "healthy pod");
  return `PodDisruptionBudget ${podName(budget)} needs ${pods} and has ${healthy}`;
}
