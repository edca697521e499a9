/** Translates the plan of an `up` for the comparison with the baseline. Pure. */
import type { ChangedObjects } from "../../clients/apps/changed";
import type { RunStep } from "../../contract/runJudge";
import { listObjectsOfFluxPlan, listPlannedRemovals } from "../../observation/judge/effects";
import type { PlannedEffects } from "../../observation/judge/compare";
import type { PreviewModel } from "../plan/model";
import { machinesWithEffect } from "../plan/report/overview";
import { listPlannedSteps } from "../pulumi/events";
import { isResource } from "../pulumi/resources";
import type { Reported } from "./preview";

/** The engine's operations that change something. */
const OPERATIONS: Partial<Record<string, RunStep["op"]>> = {
  create: "create",
  update: "update",
  replace: "replace",
  "create-replacement": "replace",
  "delete-replaced": "replace",
  delete: "delete",
};

export function listPlannedEffects({
  model,
  events,
}: Pick<Reported, "model" | "events">): PlannedEffects {
  const steps = model.cluster?.steps ?? [];
  // The apps of a cluster or a worker that starts were not ready before.
  const starts = steps.some(({ action }) => action === "start");
  const changed = starts ? "unknown" : objectsChangedByFlux(model);
  const takesNodeAway =
    machinesWithEffect(model, "stop", "remove").length > 0 ||
    steps.some(({ action }) => ["leave", "remove", "stop"].includes(action));
  return {
    changed: changed.length === 0 ? undefined : changed,
    downWithNode: takesNodeAway ? (model.stoppedApps ?? []).map(({ name }) => name) : undefined,
    ...listPlannedRemovals({
      steps: listRunSteps(events),
      flux: model.flux,
      confirmedLosses: model.claimLosses,
    }),
  };
}

const listRunSteps = (events: string): RunStep[] =>
  listPlannedSteps(events).flatMap((step) => {
    const op = OPERATIONS[step.op];
    return op === undefined ? [] : [{ op, urn: step.urn, inputs: (step.old ?? step.new)?.inputs }];
  });

/** What this run has made Flux change. */
export function objectsChangedByFlux({
  flux,
  changes,
}: Pick<PreviewModel, "flux" | "changes">): ChangedObjects {
  return listObjectsOfFluxPlan(
    flux,
    changes.some((one) => isResource(one, "GitSeed")),
  );
}
