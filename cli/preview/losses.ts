/** The losses of hypervisors before and after a plan. Pure. */
import { parseUrn } from "../../base/urn";
import type { Step } from "./events";
import { isDeletion } from "./plan";
import { layoutOf } from "../loss/layout";
import { lossesOf, worseLosses } from "../loss/losses";
import type { ChangedLoss, Loss } from "../loss/losses";

/**
 * What the loss of each hypervisor would cost after the plan, if the plan makes that worse.
 * `steps`: of a whole plan, since a missing resource would look like a removed one. `services`:
 * those that are announced now, if the plan has read them.
 */
export function plannedLosses(steps: readonly Step[], services: string[] = []): ChangedLoss[] {
  const losses = (some: readonly Step[], side: "before" | "after"): Loss[] =>
    lossesOf(
      layoutOf(some.map((step) => ({ urn: step.urn, inputs: step[side]?.inputs }))),
      services,
    );
  const existing = steps.filter(({ before }) => before !== undefined);
  const remaining = steps.filter((step) => !isDeletion(step));
  const formerNames = new Map(
    existing
      .filter(({ urn }) => parseUrn(urn).type === "microvm:index:Hypervisor")
      .map(({ before, after }) => [after?.inputs["host"], before?.inputs["host"]]),
  );
  return worseLosses(losses(existing, "before"), losses(remaining, "after"), (name) => {
    const former = formerNames.get(name);
    return typeof former === "string" ? former : name;
  });
}
