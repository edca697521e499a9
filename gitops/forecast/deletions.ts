/** What Flux deletes, and what Flux, Helm and Kubernetes then delete with it. */
import { plural } from "../../contract/plural";
import type { Build } from "../tree/build";
import { isTrueAt, listAt, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { groupOf, isMarked, keyOf, labelOf, shown } from "../tree/objects";
import type { Cause, Draft } from "./draft";
import {
  CRD,
  HELM_RELEASE,
  KUSTOMIZATION,
  NAMESPACE,
  RESOURCE_SET,
  awaitedBy,
  idOf,
  inventoryOf,
  isKind,
  isOnlyCreated,
  isProtected,
  isRemote,
  isSuspended,
  ownerOf,
  prunes,
  whyOrphaned,
} from "./inventory";
import type { Kind, Ref } from "./inventory";
import { chartNameOf, targetOf } from "./releases";

const CLAIM: Kind = { apiVersion: "v1", kind: "PersistentVolumeClaim" };
const OF_CEPH = ["CephCluster", "CephBlockPool", "CephFilesystem", "CephObjectStore"];
const WITH_DATA: readonly Kind[] = [
  CLAIM,
  { apiVersion: "v1", kind: "PersistentVolume" },
  { apiVersion: "objectbucket.io/v1alpha1", kind: "ObjectBucketClaim" },
  ...OF_CEPH.map((kind) => ({ apiVersion: "ceph.rook.io/v1", kind })),
];

export const hasData = (ref: Kind): boolean => WITH_DATA.some((kind) => isKind(kind, ref));

export const EARLY = "if Flux applies the commit before it changes or deletes this Kustomization";

/** Finds the fate of the objects that leave a Kustomization. */
export async function prune(draft: Draft, label: string, build: Build): Promise<void> {
  const isPruned = prunes(build.kustomization.object);
  const isEarly = !isPruned && prunesEarly(draft, label);
  for (const ref of staleIn(draft, label, build)) {
    const fate =
      isPruned || isEarly ? { remark: isEarly ? EARLY : "" } : { stays: "prune is false" };
    await drop(draft, label, ref, { by: label, within: [], how: "deletes" }, fate);
  }
}

/** The same for what it builds with the spec that it has now: see `Versions.interim`. */
export async function pruneEarly(draft: Draft, label: string, build: Build): Promise<void> {
  if (!prunesEarly(draft, label)) return;
  for (const ref of staleIn(draft, label, build)) {
    const cause: Cause = { by: label, within: [], how: "deletes" };
    await drop(draft, label, ref, cause, { remark: EARLY });
  }
}

function prunesEarly({ running }: Draft, label: string): boolean {
  const now = running.get(label);
  const isLast = awaitedBy(label, (name) => running.get(name)).includes(ownerOf(now));
  return prunes(now) && !isSuspended(now) && !isLast;
}

function staleIn(draft: Draft, label: string, build: Build): Ref[] {
  const objects = draft.objectsOf(build);
  const stale = inventoryOf(draft.running.get(label)).filter((ref) => !objects.has(idOf(ref)));
  if (draft.versions.ahead === undefined) return stale;
  const own = draft.appliedBy(label);
  return stale.filter((ref) => own?.has(idOf(ref)));
}

/** Only the labels and annotations in the cluster decide: the tree has lost the object. */
async function drop(
  draft: Draft,
  label: string,
  ref: Ref,
  cause: Cause,
  { stays = "", remark = "" },
): Promise<void> {
  const found = await draft.live
    .find(ref, "applied")
    .catch((error: unknown) => draft.withoutKind(ref, error));
  if (found === undefined) return;
  const effect = cause.within.length > 0 ? lastEffect(draft, label, ref) : undefined;
  // If two Kustomizations have an object, each puts its label on it whenever it applies it.
  const mayReturn = effect === "label";
  const isOwn = found === null || ownerOf(found) === label;
  if (!isOwn && !mayReturn) return;
  const takers = draft.wanted.get(idOf(ref)) ?? [];
  const why = stays || (isProtected(found ?? {}) ? "a label or an annotation keeps it" : "");
  if (why !== "") {
    if (isOwn && takers.length === 0) draft.add(label, "abandon", ref, [why]);
    return;
  }
  const others = takers.filter((one) => one.label !== label && !isOnlyCreated(one.content.object));
  if (!mayReturn && others.some((one) => appliesFirst(draft, one.label, cause.by))) return;
  const again = takers.map((one) => {
    const unless = others.includes(one) ? ", unless it takes it over first" : "";
    return `${one.label} creates it again${unless}`;
  });
  const race = effect === "rescue" ? `it stays ${EARLY}` : isOwn ? remark : EARLY;
  draft.add(label, "delete", ref, [race, ...again]);
  await cascade(draft, ref, { ...cause, isRace: race !== "" || others.length > 0 });
}

/** What it can mean for an object that its Kustomization applies the commit before its own end. */
function lastEffect(draft: Draft, label: string, ref: Ref): "label" | "rescue" | undefined {
  const build = draft.versions.interim?.builds.get(label);
  if (build === undefined) return undefined;
  const id = idOf(ref);
  const found = build.objects.find(({ object }) => idOf(draft.refOf(object)) === id)?.object;
  if (found === undefined) return prunes(build.kustomization.object) ? undefined : "rescue";
  if (isOnlyCreated(found)) return undefined;
  return isProtected(found) ? "rescue" : "label";
}

/** Whether `taker` has its label on an object before `deleter` looks at it. */
function appliesFirst(draft: Draft, taker: string, deleter: string): boolean {
  const { running, versions } = draft;
  // A Kustomization applies its objects before it deletes any.
  if (taker === deleter) return true;
  const now = running.get(deleter);
  if (isSuspended(now) && draft.whyHeld(deleter) !== "") return draft.whyHeld(taker) === "";
  // With its old spec, it can be ready without the object.
  const early = versions.interim?.builds.get(taker)?.kustomization.object;
  if (early !== undefined && early === running.get(taker)) return false;
  const next = (name: string) => versions.wanted.builds.get(name)?.kustomization.object;
  const specs = [(name: string) => running.get(name), next];
  return specs.every((find) => awaitedBy(deleter, find).includes(taker));
}

/** Follows the deletion of an object. */
export async function cascade(draft: Draft, ref: Ref, outer: Cause): Promise<void> {
  const { live } = draft;
  const id = idOf(ref);
  const cause = { ...outer, kept: keptOf(draft, ref) ?? outer.kept };
  // A second way to the same object matters only if it shows an accident.
  const visited = cause.kept === undefined ? draft.deleted : draft.needed;
  const way = cause.kept === undefined ? id : `${id} ${idOf(cause.within[0] ?? ref)}`;
  if (visited.has(way)) return;
  visited.add(way);
  draft.deleted.add(id);
  const inner = { ...cause, within: [...cause.within, ref] };
  const lose = (remark = ""): void => {
    draft.losses.set(id, { ...cause, ref, remark });
    if (cause.kept !== undefined) draft.accidents.push({ ...cause, ref });
  };
  const all = async (objects: readonly JsonMap[]): Promise<void> => {
    for (const one of objects) await cascade(draft, keyOf(one), inner);
  };
  if (hasData(ref)) {
    if (await live.find(ref, "metadata")) lose();
  } else if (isKind(ref, NAMESPACE)) {
    const kinds = [...WITH_DATA, HELM_RELEASE, KUSTOMIZATION, RESOURCE_SET];
    const lists = await Promise.all(kinds.map((kind) => live.list(kind, "metadata")));
    await all(lists.flat().filter((one) => keyOf(one).namespace === ref.name));
  } else if (ref.kind === CRD) {
    const objects = await objectsOfDefinition(draft, ref);
    const stated = objects.map(keyOf).find((one) => draft.wanted.has(idOf(one)));
    cause.kept ??= stated && shown(stated);
    if (objects.length > 0) lose(`it has ${plural(objects.length, "object")}`);
    await all(objects);
  } else if (isKind(ref, KUSTOMIZATION)) {
    await finalize(draft, `${ref.namespace}/${ref.name}`, inner);
  } else if (isKind(ref, RESOURCE_SET)) {
    await all(await objectsOfSet(draft, ref));
  } else if (isKind(ref, HELM_RELEASE)) {
    const release = await live.find(ref, "whole");
    if (release === undefined || isSuspended(release)) return;
    await uninstall(draft, release, { ...inner, kept: cause.kept ?? successorOf(draft, release) });
  }
  await all((await live.list(CLAIM, "metadata")).filter((claim) => belongsTo(claim, ref)));
}

/** What the new tree has that needs the object. */
function keptOf({ wanted }: Draft, ref: Ref): string | undefined {
  // A Kustomization that stays may have lost its objects on purpose.
  if (wanted.has(idOf(ref)) && !isKind(ref, KUSTOMIZATION)) return shown(ref);
  if (!isKind(ref, NAMESPACE)) return undefined;
  const isInside = (one: JsonMap): boolean =>
    keyOf(one).namespace === ref.name || textAt(one, "spec", "targetNamespace") === ref.name;
  const found = [...wanted.values()].flat().find(({ content }) => isInside(content.object));
  return found && shown(keyOf(found.content.object));
}

/** What the flux-operator deletes with a ResourceSet. */
async function objectsOfSet({ live }: Draft, ref: Ref): Promise<JsonMap[]> {
  const isOff = (one: JsonMap, what: string) =>
    isMarked(one, `${groupOf(ref)}/${what}`, "disabled");
  const set = (await live.find(ref, "whole")) ?? {};
  const made = isOff(set, "reconcile") ? [] : inventoryOf(set);
  const found = await Promise.all(made.map((one) => live.find(one, "metadata")));
  return found.flatMap((one) => (one === undefined || isOff(one, "prune") ? [] : [one]));
}

/** Database operators own their claims, and so does a StatefulSet with `whenDeleted: Delete`. */
function belongsTo(claim: JsonMap, { kind, namespace, name }: Ref): boolean {
  return listAt(claim, "metadata", "ownerReferences").some(
    (owner) =>
      textAt(owner, "kind") === kind &&
      textAt(owner, "name") === name &&
      ["", keyOf(claim).namespace].includes(namespace),
  );
}

async function objectsOfDefinition({ live }: Draft, ref: Ref): Promise<JsonMap[]> {
  const found = await live.get(ref);
  const version = listAt(found, "spec", "versions").find((one) => isTrueAt(one, "served"));
  if (version === undefined) return [];
  const apiVersion = `${textAt(found, "spec", "group")}/${textAt(version, "name")}`;
  return live.list({ apiVersion, kind: textAt(found, "spec", "names", "kind") }, "metadata");
}

async function finalize(draft: Draft, label: string, cause: Cause): Promise<void> {
  const found = draft.running.get(label);
  if (found === undefined) return;
  // It is created again, and its objects are unknown: they are probably the same.
  const isBack = draft.wanted.has(idOf(keyOf(found))) && !draft.versions.wanted.builds.has(label);
  const inner = isBack ? { ...cause, kept: shown(keyOf(found)) } : cause;
  const remark = cause.isRace === true ? "if its Kustomization is deleted" : "";
  for (const ref of inventoryOf(found)) {
    await drop(draft, label, ref, inner, { stays: whyOrphaned(found), remark });
  }
}

export async function uninstall(draft: Draft, release: JsonMap, cause: Cause): Promise<void> {
  for (const ref of await deletableOf(draft, release)) await cascade(draft, ref, cause);
}

/** Helm looks for `keep` in its record, not in the cluster. */
export async function deletableOf(draft: Draft, release: JsonMap): Promise<Ref[]> {
  if (isRemote(release)) return [];
  const manifests = await draft.live.manifestsOf(release);
  if (manifests === undefined) {
    draft.unread.push(
      `the objects of HelmRelease ${labelOf(release)}: Helm has no readable record`,
    );
  }
  return (manifests ?? []).flatMap((one) => {
    const policy = textAt(one, "metadata", "annotations", "helm.sh/resource-policy");
    if (policy.trim().toLowerCase() === "keep") return [];
    const ref = keyOf(one);
    const isClusterWide = [CRD, NAMESPACE.kind, "PersistentVolume"].includes(ref.kind);
    return isClusterWide ? { ...ref, namespace: "" } : ref;
  });
}

/** A new HelmRelease that installs the same release, or the same chart in the same namespace. */
function successorOf({ wanted, listed, versions }: Draft, release: JsonMap): string | undefined {
  const old = targetOf(release);
  const chart = textAt(listAt(release, "status", "history")[0], "chartName");
  for (const [id, [first]] of wanted) {
    if (first === undefined || listed.has(id)) continue;
    const { content } = first;
    if (!isKind(keyOf(content.object), HELM_RELEASE)) continue;
    const { releaseName, targetNamespace } = targetOf(content.object);
    const isSame =
      releaseName === old.releaseName ||
      chartNameOf({ content, version: versions.wanted }) === chart;
    if (isSame && targetNamespace === old.targetNamespace) return shown(keyOf(content.object));
  }
  return undefined;
}
