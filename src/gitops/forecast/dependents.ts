/**
 * Finds the objects that Kubernetes, Helm or the flux-operator delete with another one.
 *
 * The forecast of Flux's changes follows them to find indirect losses of data. For example, a
 * deleted namespace takes a HelmRelease along, and Helm then deletes its PersistentVolumeClaim.
 */
import { isTrueAt, listAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { apiGroup, hasMarker, kubeKey, labelOf } from "../tree/objects";
import { deletesPvcsWhenScaled, isEphemeralPvc, isPvcOfReplica } from "./workloads";
import type { FluxDraft } from "./draft";
import {
  PVC_KIND,
  CRD,
  HELM_RELEASE,
  KUSTOMIZATION,
  NAMESPACE_KIND,
  RESOURCE_SET,
  PV_KIND,
  WITH_DATA,
  isDataKind,
  idOf,
  fluxInventory,
  isKind,
  isForOtherCluster,
} from "./inventory";
import type { KubeKind, Ref } from "./inventory";

/** The kinds that hold data, or whose deletion takes other objects along. */
const RELEVANT: readonly KubeKind[] = [...WITH_DATA, HELM_RELEASE, KUSTOMIZATION, RESOURCE_SET];

/** What is deleted with a namespace, as far as it has data or can lead to data. */
export async function objectsInNamespace({ live }: FluxDraft, { name }: Ref): Promise<JsonMap[]> {
  const lists = await Promise.all(RELEVANT.map((kind) => live.list(kind, "metadata")));
  return lists.flat().filter((one) => kubeKey(one).namespace === name);
}

/** The custom resources of a CustomResourceDefinition, which Kubernetes deletes with it. */
export async function listCustomResources({ live }: FluxDraft, ref: Ref): Promise<JsonMap[]> {
  const found = await live.get(ref);
  const version = listAt(found, "spec", "versions").find((one) => isTrueAt(one, "served"));
  if (version === undefined) return [];
  const apiVersion = `${textAt(found, "spec", "group")}/${textAt(version, "name")}`;
  return live.list({ apiVersion, kind: textAt(found, "spec", "names", "kind") }, "metadata");
}

/**
 * What the flux-operator deletes with a ResourceSet: its inventory, without the objects that
 * disable pruning. Nothing if the set is not reconciled.
 */
export async function resourceSetInventory({ live }: FluxDraft, ref: Ref): Promise<JsonMap[]> {
  const isOff = (one: JsonMap, what: string) =>
    hasMarker(one, `${apiGroup(ref)}/${what}`, "disabled");
  const set = (await live.find(ref, "whole")) ?? {};
  const made = isOff(set, "reconcile") ? [] : fluxInventory(set);
  const found = await Promise.all(made.map((one) => live.find(one, "metadata")));
  return found.flatMap((one) => (one === undefined || isOff(one, "prune") ? [] : [one]));
}

/**
 * The manifests that a HelmRelease has installed in this cluster, which Helm may delete. If Helm's
 * record is unreadable, it returns none, and notes the gap for the preview.
 */
export async function installedManifests(draft: FluxDraft, release: JsonMap): Promise<JsonMap[]> {
  if (isForOtherCluster(release)) return [];
  const manifests = await draft.live.manifestsOf(release);
  if (manifests === undefined) {
    draft.unread.push(
      `the objects of HelmRelease ${labelOf(release)}: Helm has no readable record`,
    );
  }
  return manifests ?? [];
}

/**
 * The objects of a release that Helm can delete: those without the resource policy `keep`. Helm
 * looks for that policy in its record, not in the cluster.
 */
export function helmDeletableObjects(manifests: readonly JsonMap[]): Ref[] {
  return manifests.flatMap((one) => {
    const policy = textAt(one, "metadata", "annotations", "helm.sh/resource-policy");
    if (policy.trim().toLowerCase() === "keep") return [];
    const ref = kubeKey(one);
    const isClusterWide = [CRD, NAMESPACE_KIND.kind, PV_KIND.kind].includes(ref.kind);
    return isClusterWide ? { ...ref, namespace: "" } : ref;
  });
}

/**
 * The objects with data that an upgrade of the release can delete, depending on its chart. Charts
 * are not rendered here, so the preview can only name them as a risk.
 */
export async function dataAtRiskInUpgrade(draft: FluxDraft, release: JsonMap): Promise<Ref[]> {
  const manifests = await installedManifests(draft, release);
  const all = new Map(helmDeletableObjects(manifests).map((ref) => [idOf(ref), ref]));
  const add = (one: JsonMap): unknown => all.set(idOf(kubeKey(one)), kubeKey(one));
  for (const set of manifests.filter(deletesPvcsWhenScaled))
    (await replicaPvcs(draft, set)).forEach(add);
  // The loop also visits what it adds.
  for (const ref of all.values()) (await ownedBy(draft, ref)).forEach(add);
  return [...all.values()].filter(isDataKind);
}

/** The PVCs of the replicas of a StatefulSet, which scaling it down can delete. */
export async function replicaPvcs({ live }: FluxDraft, statefulSet: JsonMap): Promise<JsonMap[]> {
  return (await live.list(PVC_KIND, "metadata")).filter((pvc) => {
    const { namespace, name } = kubeKey(pvc);
    return namespace === kubeKey(statefulSet).namespace && isPvcOfReplica(statefulSet, name);
  });
}

// Owners. An operator's custom resource can own a StatefulSet, which owns its PVCs if it has
// `whenDeleted: Delete`. Kubernetes deletes an object when it has deleted all of its owners.

/**
 * The objects that Kubernetes' garbage collector deletes with `ref`, because no other owner of
 * theirs remains. Only those count that can lead to data.
 */
export async function findGarbageCollected(draft: FluxDraft, ref: Ref): Promise<JsonMap[]> {
  const orphans: JsonMap[] = [];
  for (const one of await ownedBy(draft, ref)) {
    const others = ownersOf(one).filter((owner) => !refersTo(owner, ref));
    const found = await Promise.all(others.map((owner) => draft.lookUp(owner, "metadata")));
    const stays = found.some((owner) => owner && !draft.deleted.has(idOf(kubeKey(owner))));
    if (!stays) orphans.push(one);
  }
  return orphans;
}

/** The objects that name `ref` as an owner and can lead to data. The cluster is read only once. */
async function ownedBy(draft: FluxDraft, ref: Ref): Promise<JsonMap[]> {
  draft.owned ??= chainsOfOwners(draft);
  return (await draft.owned).filter((one) => ownersOf(one).some((owner) => refersTo(owner, ref)));
}

/**
 * Collects the owned objects through which a deletion can reach data. The API cannot list what an
 * object owns, so this starts at the relevant kinds and follows their owners upward. Throws if the
 * PVCs cannot be listed.
 */
async function chainsOfOwners(draft: FluxDraft): Promise<JsonMap[]> {
  const listOf = (kind: KubeKind): Promise<JsonMap[] | null> =>
    draft.live.list(kind, "metadata").catch((error: unknown) => {
      if (isKind(kind, PVC_KIND)) throw error;
      return draft.noteUnreadableKind(kind, error);
    });
  const lists = await Promise.all([...RELEVANT, NAMESPACE_KIND].map(listOf));
  const all = new Set(lists.flatMap((list) => list ?? []));
  // The loop also visits what it adds.
  for (const one of all) {
    // Every restart of its pod deletes such a PVC, so the workload holds no data in it.
    if (isEphemeralPvc(one)) continue;
    for (const owner of ownersOf(one)) {
      const found = await draft.lookUp(owner, "metadata");
      if (found) all.add(found);
    }
  }
  return [...all].filter((one) => ownersOf(one).length > 0);
}

/**
 * The `ownerReferences` of an object, in a form that can be looked up. They name no namespace, so
 * each gets that of the object, also if the owner is cluster-wide.
 */
function ownersOf(object: JsonMap): Ref[] {
  return listAt(object, "metadata", "ownerReferences").map((owner: Json) => ({
    apiVersion: textAt(owner, "apiVersion"),
    kind: textAt(owner, "kind"),
    namespace: kubeKey(object).namespace,
    name: textAt(owner, "name"),
  }));
}

/**
 * Whether an owner reference means the object `ref`. An empty namespace is cluster-wide, and
 * matches any.
 */
function refersTo(owner: Ref, ref: Ref): boolean {
  const isInScope =
    [ref.namespace, owner.namespace].includes("") || ref.namespace === owner.namespace;
  return owner.kind === ref.kind && owner.name === ref.name && isInScope;
}
