/** Finds the objects that Kubernetes, Helm or the flux-operator delete with another one. */
import { isTrueAt, listAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { groupOf, isMarked, keyOf, labelOf } from "../tree/objects";
import { deletesWhenScaled, isEphemeral, isOfReplica } from "./claims";
import type { Draft } from "./draft";
import {
  CLAIM,
  CRD,
  HELM_RELEASE,
  KUSTOMIZATION,
  NAMESPACE,
  RESOURCE_SET,
  VOLUME,
  WITH_DATA,
  hasData,
  idOf,
  inventoryOf,
  isKind,
  isRemote,
} from "./inventory";
import type { Kind, Ref } from "./inventory";

/** The kinds that hold data, or whose deletion takes other objects along. */
const RELEVANT: readonly Kind[] = [...WITH_DATA, HELM_RELEASE, KUSTOMIZATION, RESOURCE_SET];

export async function objectsInNamespace({ live }: Draft, { name }: Ref): Promise<JsonMap[]> {
  const lists = await Promise.all(RELEVANT.map((kind) => live.list(kind, "metadata")));
  return lists.flat().filter((one) => keyOf(one).namespace === name);
}

export async function objectsOfDefinition({ live }: Draft, ref: Ref): Promise<JsonMap[]> {
  const found = await live.get(ref);
  const version = listAt(found, "spec", "versions").find((one) => isTrueAt(one, "served"));
  if (version === undefined) return [];
  const apiVersion = `${textAt(found, "spec", "group")}/${textAt(version, "name")}`;
  return live.list({ apiVersion, kind: textAt(found, "spec", "names", "kind") }, "metadata");
}

/** What the flux-operator deletes with a ResourceSet. */
export async function objectsOfSet({ live }: Draft, ref: Ref): Promise<JsonMap[]> {
  const isOff = (one: JsonMap, what: string) =>
    isMarked(one, `${groupOf(ref)}/${what}`, "disabled");
  const set = (await live.find(ref, "whole")) ?? {};
  const made = isOff(set, "reconcile") ? [] : inventoryOf(set);
  const found = await Promise.all(made.map((one) => live.find(one, "metadata")));
  return found.flatMap((one) => (one === undefined || isOff(one, "prune") ? [] : [one]));
}

/** What a HelmRelease has installed in this cluster. Notes it if that is unknown. */
export async function installedBy(draft: Draft, release: JsonMap): Promise<JsonMap[]> {
  if (isRemote(release)) return [];
  const manifests = await draft.live.manifestsOf(release);
  if (manifests === undefined) {
    draft.unread.push(
      `the objects of HelmRelease ${labelOf(release)}: Helm has no readable record`,
    );
  }
  return manifests ?? [];
}

/** The manifests that Helm can delete. It looks for `keep` in its record, not in the cluster. */
export function deletableOf(manifests: readonly JsonMap[]): Ref[] {
  return manifests.flatMap((one) => {
    const policy = textAt(one, "metadata", "annotations", "helm.sh/resource-policy");
    if (policy.trim().toLowerCase() === "keep") return [];
    const ref = keyOf(one);
    const isClusterWide = [CRD, NAMESPACE.kind, VOLUME.kind].includes(ref.kind);
    return isClusterWide ? { ...ref, namespace: "" } : ref;
  });
}

/** The objects with data that an upgrade of the release can delete, depending on its chart. */
export async function dataAtStake(draft: Draft, release: JsonMap): Promise<Ref[]> {
  const manifests = await installedBy(draft, release);
  const all = new Map(deletableOf(manifests).map((ref) => [idOf(ref), ref]));
  const add = (one: JsonMap): unknown => all.set(idOf(keyOf(one)), keyOf(one));
  for (const set of manifests.filter(deletesWhenScaled)) (await claimsOf(draft, set)).forEach(add);
  // The loop also visits what it adds.
  for (const ref of all.values()) (await ownedBy(draft, ref)).forEach(add);
  return [...all.values()].filter(hasData);
}

/** The claims of the pods that a StatefulSet has. */
export async function claimsOf({ live }: Draft, statefulSet: JsonMap): Promise<JsonMap[]> {
  return (await live.list(CLAIM, "metadata")).filter((claim) => {
    const { namespace, name } = keyOf(claim);
    return namespace === keyOf(statefulSet).namespace && isOfReplica(statefulSet, name);
  });
}

// Owners. An operator's custom resource can own a StatefulSet, which owns its claims if it has
// `whenDeleted: Delete`. Kubernetes deletes an object when it has deleted all of its owners.

/** What Kubernetes deletes because this object goes, as far as it leads to data. */
export async function orphansOf(draft: Draft, ref: Ref): Promise<JsonMap[]> {
  const orphans: JsonMap[] = [];
  for (const one of await ownedBy(draft, ref)) {
    const others = ownersOf(one).filter((owner) => !isOwner(owner, ref));
    const found = await Promise.all(others.map((owner) => lookUp(draft, owner)));
    const stays = found.some((owner) => owner && !draft.deleted.has(idOf(keyOf(owner))));
    if (!stays) orphans.push(one);
  }
  return orphans;
}

async function ownedBy(draft: Draft, ref: Ref): Promise<JsonMap[]> {
  draft.owned ??= chainsOfOwners(draft);
  return (await draft.owned).filter((one) => ownersOf(one).some((owner) => isOwner(owner, ref)));
}

/** The relevant objects that have an owner, and their owners at any depth. */
async function chainsOfOwners(draft: Draft): Promise<JsonMap[]> {
  const listOf = (kind: Kind): Promise<JsonMap[] | null> =>
    draft.live.list(kind, "metadata").catch((error: unknown) => {
      if (isKind(kind, CLAIM)) throw error;
      return draft.withoutKind(kind, error);
    });
  const lists = await Promise.all([...RELEVANT, NAMESPACE].map(listOf));
  const all = new Set(lists.flatMap((list) => list ?? []));
  // The loop also visits what it adds.
  for (const one of all) {
    // Every restart of its pod deletes such a claim, so the workload holds no data in it.
    if (isEphemeral(one)) continue;
    for (const owner of ownersOf(one)) {
      const found = await lookUp(draft, owner);
      if (found) all.add(found);
    }
  }
  return [...all].filter((one) => ownersOf(one).length > 0);
}

/** Each has the namespace of the object, also if it is cluster-wide. */
function ownersOf(object: JsonMap): Ref[] {
  return listAt(object, "metadata", "ownerReferences").map((owner: Json) => ({
    apiVersion: textAt(owner, "apiVersion"),
    kind: textAt(owner, "kind"),
    namespace: keyOf(object).namespace,
    name: textAt(owner, "name"),
  }));
}

function isOwner(owner: Ref, ref: Ref): boolean {
  const isInScope =
    [ref.namespace, owner.namespace].includes("") || ref.namespace === owner.namespace;
  return owner.kind === ref.kind && owner.name === ref.name && isInScope;
}

const lookUp = (draft: Draft, owner: Ref): Promise<JsonMap | undefined | null> =>
  draft.live.find(owner, "metadata").catch((error: unknown) => draft.withoutKind(owner, error));
