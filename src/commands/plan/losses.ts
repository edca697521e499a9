/** The losses of hypervisors before and after a plan. Pure. */
import type { EngineStep } from "../pulumi/events";
import { isResource } from "../pulumi/resources";
import { buildClusterLayout } from "../stack/hostLoss/layout";
import { assessHostLosses, worsenedHostLosses } from "../stack/hostLoss/losses";
import type { PlannedHostLoss, HostLoss } from "../stack/hostLoss/losses";
import { isDeletion } from "./plan";

/**
 * What the loss of each hypervisor would cost after the plan, if the plan makes that worse.
 * `steps`: of a whole plan, since a missing resource would look like a removed one. `services`:
 * those that are announced now, if the plan has read them.
 */
export function hostLossesOfPlan(
  steps: readonly EngineStep[],
  services: string[] = [],
): PlannedHostLoss[] {
  const losses = (some: readonly EngineStep[], side: "before" | "after"): HostLoss[] =>
    assessHostLosses(
      buildClusterLayout(some.map((step) => ({ urn: step.urn, inputs: step[side]?.inputs }))),
      services,
    );
  const existing = steps.filter(({ before }) => before !== undefined);
  const remaining = steps.filter((step) => !isDeletion(step));
  const formerNames = new Map(
    existing
      .filter((one) => isResource(one, "Hypervisor"))
      .map(({ before, after }) => [after?.inputs.host, before?.inputs.host]),
  );
  return worsenedHostLosses(losses(existing, "before"), losses(remaining, "after"), (name) => {
    const former = formerNames.get(name);
    return typeof former === "string" ? former : name;
  });
}
