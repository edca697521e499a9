/** Tells what a run is meant to do to the apps and the PVCs. Pure. */
import { MASKED_SECRET } from "../../base/secretMask";
import { isUserResourceUrn, parseUrn } from "../../base/urn";
import type { ChangedObjects } from "../../clients/apps/changed";
import type { FluxPlan } from "../../contract/fluxPlan";
import { objectPlaceSchema } from "../../contract/runJudge";
import type { RunStep } from "../../contract/runJudge";
import { giteaPvcOfSeed } from "../../pvcs/observation";
import type { PlannedEffects } from "./compare";

const TYPES_THAT_REMOVE_APPS = ["Seed", "GitSeed", "FluxHandOver", "K0sCluster"].map(
  (type) => `microvm:index:${type}`,
);

export interface RunFacts {
  steps: readonly RunStep[];
  flux: FluxPlan | undefined;
  /** The Terminating PVCs whose loss the user has confirmed. Plain `up` refuses such a loss. */
  confirmedLosses?: readonly { name: string }[] | undefined;
}

/** Which losses of apps and PVCs the run explains. Both kinds of `up` decide that here. */
export function listPlannedRemovals({
  steps,
  flux,
  confirmedLosses = [],
}: RunFacts): Required<Pick<PlannedEffects, "mayRemoveApps" | "isPvcChangePlanned">> {
  return {
    mayRemoveApps: flux !== undefined || steps.some(mayRemoveApp),
    isPvcChangePlanned: (pvc) =>
      isPvcInFluxPlan(flux, pvc) ||
      confirmedLosses.some(({ name }) => matchesMaskedText(name, pvc)) ||
      steps.some((step) => mayRenewGiteaPvc(step, pvc) || removesOwnerOfPvc(step, pvc)),
  };
}

/** No step names the apps that a chart or an operator removes because of it. */
function mayRemoveApp({ op, urn }: RunStep): boolean {
  const { type } = parseUrn(urn);
  return type.startsWith("kubernetes:") ? op !== "create" : TYPES_THAT_REMOVE_APPS.includes(type);
}

/** A change of Gitea's seed gives it a new volume, if its own is lost or on another node. */
const mayRenewGiteaPvc = ({ urn, inputs }: RunStep, pvc: string): boolean =>
  giteaPvcOfSeed(urn, inputs) === pvc;

/** A step names the add-on or the program's object that it removes, but not the PVCs inside. */
function removesOwnerOfPvc({ op, urn, inputs }: RunStep, pvc: string): boolean {
  if (op !== "delete" && op !== "replace") return false;
  const { namespace, metadata, spec } = objectPlaceSchema.safeParse(inputs).data ?? {};
  const place = namespace ?? metadata?.namespace ?? "default";
  const name = metadata?.name ?? "";
  switch (parseUrn(urn).type.split(":").at(-1)) {
    case "PersistentVolumeClaim":
      return pvc === `${place}/${name}`;
    case "Namespace":
      // Ours stay in the cluster when they leave the state.
      return isUserResourceUrn(urn) && pvc.startsWith(`${name}/`);
    case "StatefulSet":
      // Its PVCs are named TEMPLATE-NAME-ORDINAL.
      return (spec?.volumeClaimTemplates ?? []).some(
        (template) => pvc.replace(/-\d+$/, "-N") === `${place}/${template.metadata.name}-${name}-N`,
      );
    case "Seed":
    case "Release":
      return pvc.startsWith(`${place}/`);
    default:
      return false;
  }
}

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
function isPvcInFluxPlan(flux: FluxPlan | undefined, pvc: string): boolean {
  const deletions = (flux?.kustomizations ?? [])
    .flatMap((one) => one.changes)
    .filter(({ action }) => action === "delete");
  const named = [...(flux?.losses ?? []), ...(flux?.released ?? []), ...deletions];
  return (
    named.some(({ object }) => matchesMaskedText(object, `PersistentVolumeClaim ${pvc}`)) ||
    (flux?.renamed ?? []).some(({ from }) => matchesMaskedText(from, pvc))
  );
}

/** A plan hides the secret parts of a name. */
function matchesMaskedText(masked: string, text: string): boolean {
  const [start = "", ...rest] = masked.split(MASKED_SECRET);
  const end = rest.at(-1);
  return end === undefined ? text === start : text.startsWith(start) && text.endsWith(end);
}
