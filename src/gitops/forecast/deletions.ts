/**
 * What Flux deletes, and what Flux, Helm and Kubernetes then delete with it.
 *
 * An example: a commit renames the Kustomization `apps` to `shop`. It has a namespace with a PVC.
 * 1. `prune`: the inventory of the root has `apps`, and its new build does not.
 * 2. `drop` looks up `apps` in the table `RULES`. Nothing keeps it, so Flux deletes it.
 * 3. `cascade`: a deleted Kustomization drops its own inventory, and so the namespace.
 * 4. `drop`: `shop` has the namespace too, but may apply it too late. So Flux deletes it.
 * 5. `cascade`: the PVC goes with its namespace, which is a loss. The new tree still has the
 *    namespace, so the loss is also an accident, which verdict.ts refuses.
 *
 * Nothing is deleted here: the functions record a prediction in the draft. The variable `label` is
 * NAMESPACE/NAME of a Kustomization, and its inventory is Flux's list of what it has applied.
 */
import { isDeepStrictEqual } from "node:util";
import { plural } from "../../contract/plural";
import type { Build } from "../tree/build";
import type { JsonMap } from "../tree/json";
import { kubeKey, objectLabel } from "../tree/objects";
import { needOf, successorOf } from "./accidents";
import { deletesPvcsWhenScaled, isPvcOfReplica } from "./workloads";
import {
  replicaPvcs,
  helmDeletableObjects,
  installedManifests,
  objectsInNamespace,
  listCustomResources,
  resourceSetInventory,
  findGarbageCollected,
} from "./dependents";
import type { DeletionCause, FluxDraft } from "./draft";
import {
  CRD,
  HELM_RELEASE,
  KUSTOMIZATION,
  NAMESPACE_KIND,
  RESOURCE_SET,
  awaitedBy,
  isDataKind,
  idOf,
  fluxInventory,
  isKind,
  isCreateOnly,
  isPruneDisabled,
  isSuspended,
  ownerOf,
  isPruneEnabled,
  whyFluxOrphans,
} from "./inventory";
import type { Ref } from "./inventory";

export const FLUX_RACE_NOTE =
  "if Flux applies the commit before it changes or deletes this Kustomization";

/** An object that leaves the inventory of a Kustomization. */
interface Departure {
  /** NAMESPACE/NAME of that Kustomization. */
  label: string;
  ref: Ref;
  cause: DeletionCause;
  /** Why the Kustomization deletes none of its objects. Empty: it deletes them. */
  orphaned: string;
  /** The race on which the deletion depends. Empty: none. */
  condition: string;
}

/**
 * Records what happens to the objects that a Kustomization has in its inventory, but not in its new
 * build. A commit that turns pruning off can come too late for them.
 */
export async function forecastPrune(draft: FluxDraft, label: string, build: Build): Promise<void> {
  if (isPruneEnabled(build.kustomization.object)) await dropStale(draft, label, build, "", "");
  else if (prunesEarly(draft, label)) await dropStale(draft, label, build, "", FLUX_RACE_NOTE);
  else await dropStale(draft, label, build, "prune is false", "");
}

/**
 * Records what a Kustomization prunes if it builds the commit with its old spec or variables,
 * before its parent has updated them. This race can delete objects that the new tree has.
 */
export async function pruneEarly(draft: FluxDraft, label: string, build: Build): Promise<void> {
  if (prunesEarly(draft, label)) await dropStale(draft, label, build, "", FLUX_RACE_NOTE);
}

/**
 * Whether the Kustomization can prune for the new commit before its parent changes it. All
 * Kustomizations start on a commit at once, unless `dependsOn` makes them wait.
 */
function prunesEarly({ running }: FluxDraft, label: string): boolean {
  const now = running.get(label);
  const awaitsParent = awaitedBy(label, (name) => running.get(name)).includes(ownerOf(now));
  return isPruneEnabled(now) && !isSuspended(now) && !awaitsParent;
}

/**
 * Records the outcome for each object that the build no longer has. `Departure` explains `orphaned`
 * and `condition`.
 */
async function dropStale(
  draft: FluxDraft,
  label: string,
  build: Build,
  orphaned: string,
  condition: string,
): Promise<void> {
  const cause: DeletionCause = { by: label, within: [], how: "deletes" };
  for (const ref of staleIn(draft, label, build)) {
    await drop(draft, { label, ref, cause, orphaned, condition });
  }
}

/**
 * The objects that Flux may prune: those of the inventory that the new build lacks. If Flux runs a
 * newer commit than the checkout has, what that commit added does not count as removed.
 */
function staleIn(draft: FluxDraft, label: string, build: Build): Ref[] {
  const objects = draft.objectsOf(build);
  const stale = fluxInventory(draft.running.get(label)).filter((ref) => !objects.has(idOf(ref)));
  if (draft.versions.ahead === undefined) return stale;
  const own = draft.appliedBy(label);
  return stale.filter((ref) => own?.has(idOf(ref)));
}

/** What decides whether Flux deletes an object that leaves a Kustomization. */
interface Facts {
  /** It has the label of that Kustomization. Flux deletes nothing that has the label of another. */
  isOwn: boolean;
  /** The Kustomization can apply it once more before it is deleted, which restores the label. */
  mayRelabel: boolean;
  /** The spec of the Kustomization keeps it, or a label or an annotation in the cluster. */
  isKept: boolean;
  /** The new tree has it. */
  isWanted: boolean;
  /** Another Kustomization puts its label on it in time. */
  isTakenFirst: boolean;
}

/** `stay`: a Kustomization still manages it. `abandon`: it stays without one. */
type Outcome = "stay" | "abandon" | "delete";

/** The first row that fits decides. If none fits, Flux deletes the object. */
const RULES: readonly { when: Partial<Facts>; outcome: Outcome }[] = [
  { when: { isOwn: false, mayRelabel: false }, outcome: "stay" },
  { when: { isKept: true, isOwn: true, isWanted: false }, outcome: "abandon" },
  { when: { isKept: true }, outcome: "stay" },
  { when: { isTakenFirst: true, mayRelabel: false }, outcome: "stay" },
];

/** Looks up in `RULES` whether an object that leaves its Kustomization is deleted. */
function outcomeOf(facts: Facts): Outcome {
  const rule = RULES.find(({ when }) => isDeepStrictEqual({ ...facts, ...when }, facts));
  return rule?.outcome ?? "delete";
}

/** Records the outcome for an object that leaves a Kustomization, and follows its deletion. */
async function drop(draft: FluxDraft, departure: Departure): Promise<void> {
  const { label, ref, cause, orphaned } = departure;
  // Null: its kind cannot be read, so nothing is known that keeps it.
  const found = await draft.lookUp(ref, "applied");
  if (found === undefined) return;
  const effect = effectOfLastApply(draft, departure);
  const rivals = rivalsOf(draft, departure);
  const facts: Facts = {
    isOwn: found === null || ownerOf(found) === label,
    mayRelabel: effect === "relabel",
    isKept: orphaned !== "" || isPruneDisabled(found ?? {}),
    isWanted: draft.wanted.has(idOf(ref)),
    isTakenFirst: rivals.some((rival) => appliesFirst(draft, rival, cause.by, ref)),
  };
  const outcome = outcomeOf(facts);
  if (outcome === "abandon") {
    draft.add(label, "abandon", ref, [orphaned || "a label or an annotation keeps it"]);
  } else if (outcome === "delete") {
    const condition = facts.isOwn ? departure.condition : FLUX_RACE_NOTE;
    const race = effect === "keep" ? `it stays ${FLUX_RACE_NOTE}` : condition;
    draft.add(label, "delete", ref, [race, ...recreationsOf(draft, ref, rivals)]);
    await cascade(draft, ref, { ...cause, isRace: race !== "" || rivals.length > 0 });
  }
}

/**
 * The other Kustomizations that put their label on the object when they apply the new tree. One
 * that does so in time prevents the deletion.
 */
function rivalsOf({ wanted }: FluxDraft, { label, ref }: Departure): string[] {
  return (wanted.get(idOf(ref)) ?? [])
    .filter((one) => one.label !== label && !isCreateOnly(one.content.object))
    .map((one) => one.label);
}

/**
 * Lines for the plan that tell which Kustomizations of the new tree create a deleted object again,
 * so that the reviewer sees that it returns.
 */
function recreationsOf({ wanted }: FluxDraft, ref: Ref, rivals: readonly string[]): string[] {
  return (wanted.get(idOf(ref)) ?? []).map(({ label }) => {
    const unless = rivals.includes(label) ? ", unless it takes it over first" : "";
    return `${label} creates it again${unless}`;
  });
}

/**
 * Tells what a Kustomization does to the object if it applies the commit just before it is deleted.
 * `relabel`: it puts its label on it. `keep`: it protects it, or forgets it without pruning it.
 */
function effectOfLastApply(
  draft: FluxDraft,
  { label, ref, cause }: Departure,
): "relabel" | "keep" | "none" {
  const isDeleted = cause.within.length > 0;
  const build = draft.versions.interim?.builds.get(label);
  if (!isDeleted || build === undefined) return "none";
  const id = idOf(ref);
  const found = build.objects.find(({ object }) => idOf(draft.refOf(object)) === id)?.object;
  if (found === undefined) return isPruneEnabled(build.kustomization.object) ? "none" : "keep";
  if (isCreateOnly(found)) return "none";
  return isPruneDisabled(found) ? "keep" : "relabel";
}

/**
 * Whether the Kustomization `taker` is certain to put its label on the object before `deleter`
 * prunes. Only then does the object move between them without a deletion. Usually `deleter` must
 * depend on `taker`, in both its old and its new spec.
 */
function appliesFirst(draft: FluxDraft, taker: string, deleter: string, ref: Ref): boolean {
  const { running, versions } = draft;
  // A Kustomization applies its objects before it deletes any.
  if (taker === deleter) return true;
  const now = running.get(deleter);
  if (isSuspended(now) && draft.whyHeld(deleter) !== "") return draft.whyHeld(taker) === "";
  // With its old spec or variables, it can be ready without the object.
  const early = versions.interim?.builds.get(taker);
  if (early !== undefined && !draft.objectsOf(early).has(idOf(ref))) return false;
  const next = (name: string) => versions.wanted.builds.get(name)?.kustomization.object;
  const specs = [(name: string) => running.get(name), next];
  return specs.every((find) => awaitedBy(deleter, find).includes(taker));
}

/**
 * Records the deletion of an object, and recursively of all that goes with it: the contents of a
 * namespace, the objects of a definition, a Kustomization, a ResourceSet or a release, and what it
 * owns. An object with data is a loss. It is also an accident if the new tree needs it, or needs an
 * object on the way to it.
 */
export async function cascade(draft: FluxDraft, ref: Ref, outer: DeletionCause): Promise<void> {
  const { live } = draft;
  const id = idOf(ref);
  const cause = { ...outer, neededBy: (await needOf(draft, ref)) ?? outer.neededBy };
  // Each object is visited once, and again for each accident, because each has its own remedy.
  const visited = cause.neededBy === undefined ? draft.deleted : draft.needed;
  const visit = cause.neededBy === undefined ? id : `${id} ${idOf(cause.within[0] ?? ref)}`;
  if (visited.has(visit)) return;
  visited.add(visit);
  draft.deleted.add(id);
  draft.touched.set(id, { by: cause.by, ref });
  const inner = { ...cause, within: [...cause.within, ref] };
  const recordLoss = (remark = ""): void => {
    draft.losses.set(id, { ...cause, ref, remark });
    if (cause.neededBy !== undefined) draft.accidents.push({ ...cause, ref });
  };
  const cascadeAll = async (objects: readonly JsonMap[]): Promise<void> => {
    for (const one of objects) await cascade(draft, kubeKey(one), inner);
  };
  if (isDataKind(ref)) {
    if (await live.find(ref, "metadata")) recordLoss();
  } else if (isKind(ref, NAMESPACE_KIND)) {
    await cascadeAll(await objectsInNamespace(draft, ref));
  } else if (ref.kind === CRD) {
    const objects = await listCustomResources(draft, ref);
    const stated = objects.map(kubeKey).find((one) => draft.wanted.has(idOf(one)));
    cause.neededBy ??= stated && objectLabel(stated);
    if (objects.length > 0) recordLoss(`it has ${plural(objects.length, "object")}`);
    await cascadeAll(objects);
  } else if (isKind(ref, KUSTOMIZATION)) {
    await finalize(draft, `${ref.namespace}/${ref.name}`, inner);
  } else if (isKind(ref, RESOURCE_SET)) {
    await cascadeAll(await resourceSetInventory(draft, ref));
  } else if (isKind(ref, HELM_RELEASE)) {
    const release = await live.find(ref, "whole");
    if (release === undefined || isSuspended(release)) return;
    const neededBy = cause.neededBy ?? (await successorOf(draft, release));
    await forecastUninstall(draft, release, { ...inner, neededBy });
  }
  await cascadeAll(await findGarbageCollected(draft, ref));
}

/**
 * Records what happens to the inventory of a deleted Kustomization. Flux's finalizer deletes these
 * objects too, unless the spec orphans them.
 */
async function finalize(draft: FluxDraft, label: string, cause: DeletionCause): Promise<void> {
  const found = draft.running.get(label);
  if (found === undefined) return;
  // It is created again, and its objects are unknown: they are probably the same.
  const isBack = draft.wanted.has(idOf(kubeKey(found))) && !draft.versions.wanted.builds.has(label);
  const inner = isBack ? { ...cause, neededBy: objectLabel(kubeKey(found)) } : cause;
  const condition = cause.isRace === true ? "if its Kustomization is deleted" : "";
  for (const ref of fluxInventory(found)) {
    await drop(draft, { label, ref, cause: inner, orphaned: whyFluxOrphans(found), condition });
  }
}

/** Records what Helm deletes when it uninstalls a release, which can include PVCs. */
export async function forecastUninstall(
  draft: FluxDraft,
  release: JsonMap,
  cause: DeletionCause,
): Promise<void> {
  const manifests = await installedManifests(draft, release);
  for (const ref of helmDeletableObjects(manifests)) await cascade(draft, ref, cause);
}

/** Records the PVCs that a StatefulSet with `whenScaled: Delete` deletes when it changes. */
export async function forecastScaleDown(
  draft: FluxDraft,
  by: string,
  now: JsonMap,
  next: JsonMap,
): Promise<void> {
  if (!deletesPvcsWhenScaled(next)) return;
  const cause: DeletionCause = { by, within: [kubeKey(now)], how: "scales down" };
  for (const pvc of (await replicaPvcs(draft, now)).map(kubeKey)) {
    if (!isPvcOfReplica(next, pvc.name)) await cascade(draft, pvc, cause);
  }
}
