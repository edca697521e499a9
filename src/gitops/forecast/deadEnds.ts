/**
 * Warns of references to objects that neither the new tree nor the cluster will have.
 *
 * An example: a commit removes the Kustomization `database`, but `apps` still has it in
 * `dependsOn`. Flux would wait forever. So the preview warns, and shows the changes of `apps` as on
 * hold.
 */
import {
  formatBrokenRefs,
  includesFluxRef,
  unresolvedFluxRefs,
  brokenRefWarnings,
  fluxReferences,
} from "../references";
import type { Reference } from "../references";
import { settingLocator } from "../releases/fault";
import type { Locate } from "../releases/fault";
import { valueLineLocator } from "../releases/valuePlace";
import { FLUX_GROUPS, isKustomization, isSame, objectLabel } from "../tree/objects";
import type { ObjectKey } from "../tree/objects";
import { namespacedKey } from "../tree/settle";
import { sourceRefKey } from "../tree/sources";
import type { FluxDraft } from "./draft";
import { HELM_RELEASE, KUSTOMIZATION, idOf } from "./inventory";
import type { Ref } from "./inventory";
import type { FluxTreeReading } from "./versions";

const API_VERSIONS: Readonly<Record<string, string>> = {
  Kustomization: KUSTOMIZATION.apiVersion,
  HelmRelease: HELM_RELEASE.apiVersion,
  ConfigMap: "v1",
};

/** Adds the API version that a lookup needs. Unlisted kinds are sources of Flux. */
const refOf = (key: ObjectKey): Ref => ({
  ...key,
  apiVersion: API_VERSIONS[key.kind] ?? `${FLUX_GROUPS.source}/v1`,
});

/**
 * Warns of each reference to an object that will not exist, unless it was reported already, and
 * marks the Kustomizations that it blocks. Call it when all deletions are known.
 */
export async function warnOfBrokenRefs(draft: FluxDraft, reading: FluxTreeReading): Promise<void> {
  const { tree } = draft.versions;
  const broken: (Reference & { absence: string })[] = [];
  for (const reference of await unresolvedFluxRefs(tree)) {
    const absence = await absenceOf(draft, reference);
    if (absence === undefined) continue;
    markAsBlocked(draft, reference);
    // A seed checks its release only until Flux has it.
    const isAdopted =
      !isKustomization(reference.from) && draft.listed.has(idOf(refOf(reference.from)));
    const isReported = includesFluxRef(reading.reported ?? [], reference) && !isAdopted;
    if (!isReported) broken.push({ ...reference, absence });
  }
  draft.warnings.push(...formatBrokenRefs(locatorOf({ ...reading, tree }), broken));
}

/**
 * Warns of broken references from the tree alone, for a cluster in which somebody else installs
 * Flux later.
 */
export function refWarningsBeforeFlux(reading: FluxTreeReading): Promise<string[]> {
  const context = { tree: reading.tree, locate: locatorOf(reading), isSourceUnknown: true };
  return brokenRefWarnings(context, reading.reported ?? []);
}

/** Returns a function that finds the file and line of a value, so that a warning can name them. */
const locatorOf = ({ directory, tree }: FluxTreeReading): Locate =>
  valueLineLocator(directory, tree.objects, settingLocator(undefined));

/**
 * Tells why the target of a reference will not exist, as a phrase for the warning. Undefined if it
 * will exist, or may: only a certain absence is reported.
 */
async function absenceOf(draft: FluxDraft, { from, to }: Reference): Promise<string | undefined> {
  const { running, wanted, deleted, versions } = draft;
  const ref = refOf(to);
  const root = running.get(versions.root);
  if (wanted.has(idOf(ref)) || (root && isSame(sourceRefKey(root), to))) return undefined;
  // A part that was not read can make it, unless it runs already and this commit cannot change it.
  const mayBeMade = versions.wanted.unread.some(
    ({ kustomization, isFault, missing }) =>
      kustomization !== namespacedKey(from) &&
      (isFault || (!running.has(kustomization) && !(missing && isSame(missing, to)))),
  );
  if (mayBeMade) return undefined;
  if (deleted.has(idOf(ref))) return "this commit deletes";
  // A chart that is not installed yet can make it.
  if (to.kind === "ConfigMap" && running.size === 0) return undefined;
  const found = await draft.lookUp(ref, "metadata");
  return found === undefined ? "neither the tree nor the cluster has" : undefined;
}

/**
 * Records that a Kustomization cannot apply the commit because the target of its reference is
 * missing, so that the plan shows it as on hold. If only its new spec has the reference, it is not
 * blocked: it can still apply the commit with its old spec.
 */
function markAsBlocked({ running, lacking }: FluxDraft, { from, to }: Reference): void {
  if (!isKustomization(from)) return;
  const now = running.get(namespacedKey(from));
  const isBlocked = now === undefined || fluxReferences(now).some((one) => isSame(one.to, to));
  if (isBlocked) lacking.set(namespacedKey(from), objectLabel(to));
}
