/** Reports the plan of a cluster in a preview. Pure. */
import type { ClusterPlan } from "../../../contract/notices";
import type { Plan } from "../../rollout/plan";
import { describePlan, stepsOf } from "../../rollout/planText";
import { planOfCluster } from "./plan";
import { unavailability } from "../member/view";
import type { ClusterView } from "../member/view";
import type { Inputs } from "./state";

export interface Report {
  /** For people. */
  text: string;
  /** For programs. */
  plan: ClusterPlan;
}

/**
 * Undefined if there is nothing to do. `remark`: additional text that the plan does not contain.
 */
export function reportOf(
  wanted: Inputs,
  view: ClusterView,
  before: Inputs | undefined,
  remark = "",
): Report | undefined {
  const plan = planOfCluster(wanted, view, before);
  const steps = stepsOf(plan);
  if (steps.length === 0) return undefined;
  const unread = before === undefined ? "" : unreadOf(view);
  const lines = [`cluster ${wanted.name}:`, unread, ...describePlan(plan), remark];
  return {
    text: lines.filter((line) => line !== "").join("\n"),
    plan: { name: wanted.name, steps, interruption: interruptionOf(plan), unread, remark },
  };
}

/**
 * Why the API is interrupted. This happens in clusters with one or two controllers. Empty if it is
 * not.
 */
function interruptionOf({ steps }: Plan): string {
  const names = steps.filter(({ interruptsApi }) => interruptsApi).flatMap((step) => step.names);
  if (names.length === 0) return "";
  return `there is no quorum while ${names.join(" or ")} restarts`;
}

/** Why the plan uses recorded workers. Empty if the API has answered. */
function unreadOf({ controllers, workers }: ClusterView): string {
  if (workers !== undefined) return "";
  const causes = controllers.flatMap((seen) => {
    const why = unavailability(seen);
    return why === undefined ? [] : [`${seen.name}: ${why}`];
  });
  const why = causes.length === 0 ? "" : ` (${causes.join("; ")})`;
  return `The API does not answer${why}: the plan assumes the recorded workers.`;
}
