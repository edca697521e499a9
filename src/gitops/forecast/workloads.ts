/**
 * How PersistentVolumeClaims and workloads refer to each other. The forecast of Flux's changes uses
 * it to find the PVCs that a commit deletes, and those that are still in use. Pure.
 */
import { isScratchData } from "../../pvcs/contract";
import type { PvcLifetime } from "../../pvcs/contract";
import { dig, isJsonMap, listAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { kubeKey } from "../tree/objects";
import { isKind } from "./inventory";
import type { KubeKind } from "./inventory";

export const STATEFUL_SET: KubeKind = { apiVersion: "apps/v1", kind: "StatefulSet" };

export const pvcLifetime = (pvc: JsonMap): PvcLifetime => ({
  className: textAt(pvc, "spec", "storageClassName"),
  owners: listAt(pvc, "metadata", "ownerReferences").map((owner) => ({
    apiVersion: textAt(owner, "apiVersion"),
    kind: textAt(owner, "kind"),
  })),
});

/** Whether the data of the PVC ends with its pod or its job. */
export const isEphemeralPvc = (pvc: JsonMap): boolean => isScratchData(pvcLifetime(pvc));

/** Whether the object is a StatefulSet that deletes the PVCs of the pods that it removes. */
export const deletesPvcsWhenScaled = (object: JsonMap): boolean =>
  isKind(kubeKey(object), STATEFUL_SET) &&
  textAt(object, "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled") === "Delete";

/** More replicas than any cluster runs. A typo must not exhaust the memory. */
const MAX_REPLICAS = 10_000;

/**
 * The names of the PVCs of a StatefulSet's current replicas. `data-db-2` is from the template
 * `data` of the set `db`, and is in use with three replicas, but not with two.
 */
export function listPvcsOfReplicas(statefulSet: JsonMap): string[] {
  const first = Number(dig(statefulSet, "spec", "ordinals", "start") ?? 0);
  const length = Math.min(Number(dig(statefulSet, "spec", "replicas") ?? 1), MAX_REPLICAS);
  return listAt(statefulSet, "spec", "volumeClaimTemplates").flatMap((template) => {
    const prefix = `${textAt(template, "metadata", "name")}-${kubeKey(statefulSet).name}`;
    return Array.from({ length }, (_, index) => `${prefix}-${first + index}`);
  });
}

export const isPvcOfReplica = (statefulSet: JsonMap, pvc: string): boolean =>
  listPvcsOfReplicas(statefulSet).includes(pvc);

/** Whether the pods of a workload, or of a custom resource with a template, mount the PVC. */
export function mountsPvc(object: JsonMap, pvc: string): boolean {
  if (isKind(kubeKey(object), STATEFUL_SET) && isPvcOfReplica(object, pvc)) return true;
  return hasEntry(dig(object, "spec"), /^claimName$/, pvc);
}

/** Whether the values of a chart name the PVC, as `persistence.existingClaim` does. */
export const valuesMountPvc = (values: JsonMap, pvc: string): boolean =>
  hasEntry(values, /(claim|claimName|existingPvc)$/i, pvc);

/**
 * Whether a key that matches `key` has the value `text`, at any depth. This finds the name of a
 * PVC without a schema. It skips sections with `enabled: false`, which mount nothing.
 */
function hasEntry(value: Json | undefined, key: RegExp, text: string): boolean {
  if (Array.isArray(value)) return value.some((item) => hasEntry(item, key, text));
  if (!isJsonMap(value) || value["enabled"] === false) return false;
  return Object.entries(value).some(
    ([name, inner]) => (inner === text && key.test(name)) || hasEntry(inner, key, text),
  );
}
