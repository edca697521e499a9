/** Tells what a run is meant to do to the apps and the PVCs. Pure. */
import { MASKED_SECRET } from "../../base/secretMask";
import type { ChangedObjects } from "../../clients/apps/changed";
import type { FluxPlan } from "../../contract/fluxPlan";

export const TYPES_THAT_REMOVE_APPS = ["Seed", "GitSeed", "FluxHandOver", "K0sCluster"] as const;

/** What the run makes Flux change. `hasCommit`: it pushes one. */
export function listObjectsOfFluxPlan(
  flux: FluxPlan | undefined,
  hasCommit: boolean,
): ChangedObjects {
  if (flux?.isPushed !== true) return [];
  if (hasCommit && flux.unread.length > 0) return "unknown";
  const titles = flux.kustomizations
    .filter(({ held }) => held === "")
    .flatMap((one) => [`Kustomization ${one.name}`, ...one.changes.map(({ object }) => object)])
    .concat((flux.renamed ?? []).map(({ claim }) => `PersistentVolumeClaim ${claim}`));
  // The apps are found by their namespaces and Kustomizations, whose names the plan may hide.
  const places = titles.map((one) => (one.startsWith("Kustomization ") ? one : one.split("/")[0]));
  return places.some((one) => one?.includes(MASKED_SECRET)) ? "unknown" : titles;
}

/** Whether Flux deletes, releases or renames the PVC NAMESPACE/NAME. */
export function isPvcInFluxPlan(flux: FluxPlan | undefined, claim: string): boolean {
  const deletions = (flux?.kustomizations ?? [])
    .flatMap((one) => one.changes)
    .filter(({ action }) => action === "delete");
  const named = [...(flux?.losses ?? []), ...(flux?.released ?? []), ...deletions];
  return (
    named.some(({ object }) => matchesMaskedText(object, `PersistentVolumeClaim ${claim}`)) ||
    (flux?.renamed ?? []).some(({ from }) => matchesMaskedText(from, claim))
  );
}

/** A plan hides the secret parts of a name. */
export function matchesMaskedText(masked: string, text: string): boolean {
  const [start = "", ...rest] = masked.split(MASKED_SECRET);
  const end = rest.at(-1);
  return end === undefined ? text === start : text.startsWith(start) && text.endsWith(end);
}
