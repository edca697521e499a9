/** Translates the plan of an `up` for the comparison with the baseline. Pure. */
import { z } from "zod";
import { parseUrn } from "../../base/urn";
import type { ChangedObjects } from "../../clients/apps/changed";
import { giteaPvcOfSeed } from "../../pvcs/observation/giteaSeed";
import {
  TYPES_THAT_REMOVE_APPS,
  isPvcInFluxPlan,
  listObjectsOfFluxPlan,
  matchesMaskedText,
} from "../../observation/judge/effects";
import type { PlannedEffects } from "../../observation/judge/compare";
import type { PreviewModel, ResourceChange } from "../plan/model";
import { machinesWithEffect } from "../plan/report/overview";
import { listPlannedSteps } from "../pulumi/events";
import { isResource } from "../pulumi/resources";
import type { Reported } from "./preview";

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
    mayRemoveApps: model.flux !== undefined || model.changes.some(changesObjects),
    downWithNode: takesNodeAway ? (model.stoppedApps ?? []).map(({ name }) => name) : undefined,
    isClaimChangePlanned: (claim) =>
      namesClaim(model, claim) ||
      mayRenewGiteaClaim(events, claim) ||
      removesOwnerOfClaim(events, claim),
  };
}

const changesObjects = (change: ResourceChange): boolean =>
  parseUrn(change.urn).type.startsWith("kubernetes:") ||
  isResource(change, ...TYPES_THAT_REMOVE_APPS);

function namesClaim({ flux, claimLosses = [] }: PreviewModel, claim: string): boolean {
  return (
    isPvcInFluxPlan(flux, claim) || claimLosses.some(({ name }) => matchesMaskedText(name, claim))
  );
}

/** A change of Gitea's seed gives it a new volume, if its own is lost or on another node. */
const mayRenewGiteaClaim = (events: string, claim: string): boolean =>
  listPlannedSteps(events).some(
    (step) =>
      !["same", "refresh"].includes(step.op) &&
      giteaPvcOfSeed(step.urn, (step.old ?? step.new)?.inputs) === claim,
  );

const placed = z.object({
  namespace: z.string().optional(),
  metadata: z.object({ name: z.string(), namespace: z.string().optional() }).optional(),
});

/** The plan lists the removal of an add-on or of a program's object, but not the PVCs inside. */
function removesOwnerOfClaim(events: string, claim: string): boolean {
  return listPlannedSteps(events).some(({ op, urn, old }) => {
    const { namespace, metadata } = placed.safeParse(old?.inputs).data ?? {};
    const place = namespace ?? metadata?.namespace ?? "default";
    if (!/delete|replace/.test(op)) return false;
    switch (parseUrn(urn).type.split(":").at(-1)) {
      case "PersistentVolumeClaim":
        return claim === `${place}/${metadata?.name ?? ""}`;
      case "Namespace":
        return claim.startsWith(`${metadata?.name ?? ""}/`);
      case "Seed":
      case "Release":
      case "StatefulSet":
        return claim.startsWith(`${place}/`);
      default:
        return false;
    }
  });
}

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
