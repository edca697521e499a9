/**
 * What a Kustomization in the cluster has applied, and when kustomize-controller deletes it
 * (kustomization_controller.go: prune, finalize, checkDependencies). Pure.
 *
 * The forecast of Flux's changes uses these rules to predict which data a commit deletes.
 */
import { dig, isTrueAt, listAt, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import {
  FLUX_GROUPS,
  apiGroup,
  isIgnoredByFlux,
  hasMarker,
  isSame,
  kubeKey,
  labelOf,
} from "../tree/objects";
import type { ObjectKey } from "../tree/objects";
import { sourceRefKey } from "../tree/sources";

/** Also the prefix of the controller's labels and annotations. */
export const KUSTOMIZE = FLUX_GROUPS.kustomize;
export const KUSTOMIZE_CONTROLLER = "kustomize-controller";
export const CRD = "CustomResourceDefinition";

export interface KubeKind {
  apiVersion: string;
  kind: string;
}
export type Ref = KubeKind & ObjectKey;

export const KUSTOMIZATION: KubeKind = { apiVersion: `${KUSTOMIZE}/v1`, kind: "Kustomization" };
export const HELM_RELEASE: KubeKind = { apiVersion: `${FLUX_GROUPS.helm}/v2`, kind: "HelmRelease" };
export const RESOURCE_SET: KubeKind = {
  apiVersion: "fluxcd.controlplane.io/v1",
  kind: "ResourceSet",
};
export const NAMESPACE_KIND: KubeKind = { apiVersion: "v1", kind: "Namespace" };
export const PVC_KIND: KubeKind = { apiVersion: "v1", kind: "PersistentVolumeClaim" };
export const PV_KIND: KubeKind = { apiVersion: "v1", kind: "PersistentVolume" };

const OF_CEPH = ["CephCluster", "CephBlockPool", "CephFilesystem", "CephObjectStore"];
export const WITH_DATA: readonly KubeKind[] = [
  PVC_KIND,
  PV_KIND,
  { apiVersion: "objectbucket.io/v1alpha1", kind: "ObjectBucketClaim" },
  ...OF_CEPH.map((kind) => ({ apiVersion: "ceph.rook.io/v1", kind })),
];

/** Whether both have the same kind and API group. The version does not change what an object is. */
export const isKind = (a: KubeKind, b: KubeKind): boolean =>
  a.kind === b.kind && apiGroup(a) === apiGroup(b);

/** Whether objects of this kind hold data, so that their deletion is reported as a loss. */
export const isDataKind = (ref: KubeKind): boolean => WITH_DATA.some((kind) => isKind(kind, ref));

/** The key of an object in maps and sets. It omits the API version, which a commit can change. */
export const idOf = (ref: Ref): string =>
  [apiGroup(ref), ref.kind, ref.namespace, ref.name].join("/");

/**
 * Parses Flux's list of the objects that a Kustomization has applied, and so may prune. Entries are
 * `NAMESPACE_NAME_GROUP_KIND`, with `__` for a colon in the name.
 */
export function fluxInventory(kustomization: JsonMap | undefined): Ref[] {
  return listAt(kustomization, "status", "inventory", "entries").map((entry) => {
    const [, namespace = "", name = "", group = "", kind = ""] =
      /^([^_]*)_(.*)_([^_]*)_([^_]*)$/.exec(textAt(entry, "id")) ?? [];
    const apiVersion = [group, textAt(entry, "v")].filter(Boolean).join("/");
    return { apiVersion, kind, namespace, name: name.replaceAll("__", ":") };
  });
}

/**
 * NAMESPACE/NAME of the Kustomization that has applied the object last, from Flux's labels. Only
 * that one prunes it. Empty: none.
 */
export function ownerOf(object: JsonMap | undefined): string {
  const label = (key: string): string =>
    textAt(object, "metadata", "labels", `${KUSTOMIZE}/${key}`);
  return label("name") && `${label("namespace")}/${label("name")}`;
}

/** Whether a label or an annotation keeps Flux from pruning the object. */
export const isPruneDisabled = (live: JsonMap): boolean =>
  hasMarker(live, `${KUSTOMIZE}/prune`, "disabled") || isIgnoredByFlux(live);

/** Whether Flux leaves the object alone if it exists. */
export const isCreateOnly = (object: JsonMap): boolean =>
  isIgnoredByFlux(object) || hasMarker(object, `${KUSTOMIZE}/ssa`, "IfNotPresent");

/** Whether a Kustomization or a HelmRelease is paused, so that it applies and deletes nothing. */
export const isSuspended = (object?: JsonMap): boolean => isTrueAt(object, "spec", "suspend");
/** Whether a Kustomization deletes the objects that leave its build. */
export const isPruneEnabled = (object?: JsonMap): boolean => isTrueAt(object, "spec", "prune");
/** Whether a Kustomization or a HelmRelease acts on another cluster, which is not forecast. */
export const isForOtherCluster = (object: JsonMap): boolean =>
  dig(object, "spec", "kubeConfig") !== undefined;

/**
 * Whether an object that is suspended in the cluster is still so after the commit, so that its
 * changes wait. Its parent undoes a suspension by the tree or by kubectl, but not one by
 * `flux suspend`.
 */
export function staysSuspended(live: JsonMap | undefined, wanted: JsonMap): boolean {
  if (!isSuspended(live)) return false;
  if (ownerOf(live) === "" || ownerOf(live) === labelOf(wanted)) return true;
  if (dig(wanted, "spec", "suspend") !== undefined) return isSuspended(wanted);
  return listAt(live, "metadata", "managedFields")
    .filter((entry) => dig(entry, "fieldsV1", "f:spec", "f:suspend") !== undefined)
    .map((entry) => textAt(entry, "manager"))
    .some((manager) => manager !== KUSTOMIZE_CONTROLLER && !manager.startsWith("kubectl"));
}

/** Why the objects stay when their Kustomization is deleted. Empty: they are deleted. */
export function whyFluxOrphans(live: JsonMap): string {
  if (isSuspended(live)) return "its Kustomization is suspended";
  const policy = textAt(live, "spec", "deletionPolicy") || "MirrorPrune";
  if (policy === "Orphan") return "deletionPolicy is Orphan";
  return policy === "MirrorPrune" && !isPruneEnabled(live) ? "prune is false" : "";
}

/** Whether two Kustomizations read the same source, and so get the same commits. */
export const hasSameFluxSource = (a: JsonMap, b: JsonMap): boolean =>
  isSame(sourceRefKey(a), sourceRefKey(b));

/**
 * The Kustomizations that must have applied a commit before this one begins with it. It follows
 * `dependsOn` at any depth. Flux waits for the same commit only if both have the same source, and
 * the entry has no `readyExpr`. `label` and the results are NAMESPACE/NAME.
 */
export function awaitedBy(label: string, find: (label: string) => JsonMap | undefined): string[] {
  const all = new Set([label]);
  // The loop also visits what it adds.
  for (const name of all) {
    const one = find(name) ?? {};
    for (const entry of listAt(one, "spec", "dependsOn")) {
      const namespace = textAt(entry, "namespace") || kubeKey(one).namespace;
      const other = `${namespace}/${textAt(entry, "name")}`;
      const found = find(other);
      if (found && hasSameFluxSource(one, found) && !textAt(entry, "readyExpr")) all.add(other);
    }
  }
  return [...all].slice(1);
}
