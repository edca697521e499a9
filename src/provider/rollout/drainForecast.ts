/** Predicts what stops or delays a drain, from the pods and budgets as they are now. Pure. */
import { ownCommand } from "../../contract/commands";
import type { FaultAndRemedy } from "../../contract/faults";
import { plural, shortList } from "../../contract/plural";
import type { DisruptionBudget, Pod } from "../../clients/kube/objects";
import { toleratesSomeTarget, whyNoTargetTakes } from "../../clients/kube/podPlacement";
import type { Surroundings, TargetNode } from "../../clients/kube/podPlacement";
import { budgetsOf, podName, drainRefusal, podVerdict } from "./podRules";
import type { DrainRules } from "./podRules";

export const ADD_NODE_REMEDY =
  "No other node takes these pods. Add a worker without taints, uncordon or start one, or change " +
  "the budget. An earlier up can also remove the taints of another worker, or the workers with " +
  "taints.";

const UNPIN_REMEDY =
  "A nodeSelector, an affinity or a local volume keeps these pods off the other nodes. Change " +
  "that, or the budget.";
const HOST_NAME = "kubernetes.io/hostname";

/** The controller of Jobs removes this finalizer as soon as the pod has ended. */
const JOB_TRACKING = "batch.kubernetes.io/job-tracking";

export interface PlannedDrain extends Surroundings {
  /** All pods of the nodes. */
  pods: readonly Pod[];
  budgets: readonly DisruptionBudget[];
  rules: DrainRules;
  /** The nodes that take pods. */
  targets: readonly TargetNode[];
  /** The nodes leave the cluster, so all pods must go. */
  isLeaving?: boolean;
}

export interface DrainForecast {
  /** Waiting does not remove these. */
  refusals: FaultAndRemedy[];
  /** The drain waits for these, and fails if they last. */
  delays: FaultAndRemedy[];
}

/** An obstacle, and whether it stays until somebody acts. */
type Finding = FaultAndRemedy & { isLasting: boolean };

export function podsToEnd(
  pods: readonly Pod[],
  { rules, targets, isLeaving = false }: Pick<PlannedDrain, "rules" | "targets" | "isLeaving">,
): Pod[] {
  return pods.filter(
    (pod) => podVerdict(pod, rules) !== "leave" && (isLeaving || toleratesSomeTarget(pod, targets)),
  );
}

export function forecastDrain(drain: PlannedDrain): DrainForecast {
  const { rules, budgets } = drain;
  const ending = podsToEnd(drain.pods, drain);
  const guarded = ending.filter(
    (pod) => podVerdict(pod, rules) !== "wait" && pod.isPending !== true,
  );
  const forbidden = drainRefusal(ending, rules);
  const findings = [
    ...(forbidden === undefined ? [] : [{ ...forbidden, isLasting: true }]),
    ...overlapping(guarded, budgets),
    ...budgets.flatMap((budget) => {
      const own = guarded.filter((pod) => budgetsOf(pod, [budget]).length > 0);
      return ofBudget(budget, own, drain) ?? [];
    }),
    ...findFinalizerDelays(ending).map((delay) => ({ ...delay, isLasting: false })),
  ];
  const those = (wanted: boolean): FaultAndRemedy[] =>
    findings.flatMap(({ isLasting, ...obstacle }) => (isLasting === wanted ? [obstacle] : []));
  return { refusals: those(true), delays: those(false) };
}

/** `pods`: the pods of the drain that the budget selects. */
function ofBudget(
  budget: DisruptionBudget,
  pods: readonly Pod[],
  drain: PlannedDrain,
): Finding | undefined {
  const { targets, isLeaving = false } = drain;
  const { allowed, healthy, needed, expected, isOperated, evictsUnready } = budget;
  // Kubernetes also protects pods that are not ready, while the budget has too few healthy ones.
  const held = pods.filter(({ isReady }) => isReady || (healthy < needed && !evictsUnready));
  const name = `PodDisruptionBudget ${podName(budget)}`;
  const counts = `needs ${plural(needed, "healthy pod")} and has ${healthy}`;
  const isSettled = expected !== undefined && isOperated !== true;
  const homeless = held.filter((pod) => pod.isReady && whyNoTargetTakes(pod, targets, drain));
  // While a node restarts, an operator such as Rook changes its budget for the pods of that node.
  if (homeless.length > allowed && (isLeaving || (allowed > 0 && isSettled))) {
    const isPinned = homeless.every((pod) => toleratesSomeTarget(pod, targets));
    // The run may give a node other labels, but neither this host name nor this disk.
    const tied = homeless.filter(
      (pod) => pod.nodeSelector?.[HOST_NAME] || whyNoTargetTakes(pod, targets, drain) === "volume",
    );
    return {
      what: `${name}, which ${counts}, with ${namesOf(homeless)}`,
      remedy: withOperatorRemedy(isPinned ? UNPIN_REMEDY : ADD_NODE_REMEDY, homeless, [budget]),
      // Other replicas of pinned pods may still become healthy on their nodes.
      isLasting: isSettled && (!isPinned || tied.length > expected - needed),
    };
  }
  if (held.length === 0 || allowed > 0) return undefined;
  // An eviction uses up `allowed` at once. Only the controller manager counts the pods again.
  if (healthy > needed) {
    return {
      what: `Kubernetes to count the pods of ${name} again, after an eviction`,
      remedy: `If this lasts, look for a stalled kube-controller-manager: ${ownCommand("status")}`,
      isLasting: false,
    };
  }
  const isLasting = isSettled && expected > 0 && healthy >= expected;
  return {
    what: `${name}, which ${counts}, so it allows no eviction of ${namesOf(held)}`,
    remedy: isLasting
      ? "Change the budget, or add replicas."
      : withOperatorRemedy("If this lasts, repair its pods, or change the budget.", held, [budget]),
    isLasting,
  };
}

/**
 * Completes a remedy that advises a change of the budgets of `pods`, if an operator would undo it.
 * An operator may have no setting for its budget, but no budget prevents the deletion of a pod.
 * That is advised only for a budget's single pod, and never for a critical one such as an OSD.
 */
export function withOperatorRemedy(
  remedy: string,
  pods: readonly Pod[],
  budgets: readonly DisruptionBudget[],
): string {
  const lines = budgets.flatMap((budget) => {
    const own = pods.filter((pod) => budgetsOf(pod, [budget]).length > 0);
    if (budget.isOperated !== true || own.length === 0) return [];
    const single = budget.expected === 1 ? own.filter((pod) => !pod.isSystemCritical) : [];
    return [
      `An operator restores ${podName(budget)}, so change it in the object that owns it.`,
      ...single.map(
        ({ namespace, name }) =>
          "If the app may stop, delete its pod while the drain waits: " +
          `kubectl delete pod -n ${namespace} ${name}`,
      ),
    ];
  });
  return [remedy, ...lines].join("\n  ");
}

/** Kubernetes evicts no pod that several budgets select, whatever they allow. */
function overlapping(pods: readonly Pod[], budgets: readonly DisruptionBudget[]): Finding[] {
  const findings = pods.flatMap((pod): [string, Finding][] => {
    const own = budgetsOf(pod, budgets);
    if (own.length < 2) return [];
    const names = own.map(podName).join(", ");
    const finding = {
      what: `several PodDisruptionBudgets for ${podName(pod)}: ${names}`,
      remedy: "Kubernetes evicts no such pod. Keep one budget for it.",
      isLasting: own.every(({ isOperated }) => isOperated !== true),
    };
    return [[names, finding]];
  });
  return [...new Map(findings).values()];
}

/** The finalizers that keep these pods after their eviction. */
export function findFinalizerDelays(pods: readonly Pod[]): FaultAndRemedy[] {
  const finalizers = new Set(pods.flatMap((pod) => pod.finalizers ?? []));
  finalizers.delete(JOB_TRACKING);
  return [...finalizers].map((finalizer) => ({
    what:
      `the finalizer ${finalizer} of ` +
      namesOf(pods.filter((pod) => pod.finalizers?.includes(finalizer))),
    remedy: "Make sure that its controller runs, or remove the finalizer.",
  }));
}

const NAMED = 3;

function namesOf(pods: readonly Pod[]): string {
  return shortList(NAMED, pods.map(podName));
}
