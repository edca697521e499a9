/** Translates the plan of an `up` for the comparison with the baseline. Pure. */
import { z } from "zod";
import { MASKED_SECRET } from "../../base/secretMask";
import { parseUrn } from "../../base/urn";
import type { ChangedObjects } from "../../clients/apps/changed";
import type { PlannedEffects } from "../ending/compare";
import type { PreviewModel, ResourceChange } from "../plan/model";
import { machinesWithEffect } from "../plan/report/overview";
import { listPlannedSteps } from "../pulumi/events";
import { isResource } from "../pulumi/resources";
import { giteaClaimOfSeed } from "../stack/giteaClaim";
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
  isResource(change, "Seed", "GitSeed", "FluxHandOver", "K0sCluster");

function namesClaim({ flux, claimLosses = [] }: PreviewModel, claim: string): boolean {
  const deletions = (flux?.kustomizations ?? [])
    .flatMap((one) => one.changes)
    .filter(({ action }) => action === "delete");
  const ofFlux = [...(flux?.losses ?? []), ...(flux?.released ?? []), ...deletions];
  return (
    ofFlux.some(({ object }) => matchesMaskedText(object, `PersistentVolumeClaim ${claim}`)) ||
    (flux?.renamed ?? []).some(({ from }) => matchesMaskedText(from, claim)) ||
    claimLosses.some(({ name }) => matchesMaskedText(name, claim))
  );
}

/** A change of Gitea's seed gives it a new volume, if its own is lost or on another node. */
const mayRenewGiteaClaim = (events: string, claim: string): boolean =>
  listPlannedSteps(events).some(
    (step) =>
      !["same", "refresh"].includes(step.op) &&
      giteaClaimOfSeed(step.urn, (step.old ?? step.new)?.inputs) === claim,
  );

function matchesMaskedText(masked: string, text: string): boolean {
  const [start = "", ...rest] = masked.split(MASKED_SECRET);
  const end = rest.at(-1);
  return end === undefined ? text === start : text.startsWith(start) && text.endsWith(end);
}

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
  if (flux?.isPushed !== true) return [];
  const hasCommit = changes.some((one) => isResource(one, "GitSeed"));
  if (hasCommit && flux.unread.length > 0) return "unknown";
  const titles = flux.kustomizations
    .filter(({ held }) => held === "")
    .flatMap((one) => [`Kustomization ${one.name}`, ...one.changes.map(({ object }) => object)])
    .concat((flux.renamed ?? []).map(({ claim }) => `PersistentVolumeClaim ${claim}`));
  // The apps are found by their namespaces and Kustomizations, whose names the plan may hide.
  const places = titles.map((one) => (one.startsWith("Kustomization ") ? one : one.split("/")[0]));
  return places.some((one) => one?.includes(MASKED_SECRET)) ? "unknown" : titles;
}
