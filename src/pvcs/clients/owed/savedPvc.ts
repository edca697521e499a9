/** Separates what a user has stated of a PVC from its binding, to make it again. */
import { PV_REATTACHING, REATTACHED } from "../../../backups/contract/pvcBackups";
import { fromJson } from "../../../contract/json";
import { savedPvcSchema } from "../../contract/owedData";
import type { OwedData, SavedPvc } from "../../contract/owedData";
import type { ObjectApi } from "../../../clients/kube/objectClient";
import { getPvc } from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume } from "../../../clients/kube/volumes";

/** Kubernetes sets it on a volume and a PVC if it has chosen the one for the other. */
export const BOUND_BY_CONTROLLER = "pv.kubernetes.io/bound-by-controller";
/** The annotations of a PVC that describe its binding and its provisioning. */
const OF_BINDING = /^(pv|volume|volume\.beta)\.kubernetes\.io\/(?!storage-class$)/;

/** A deleted PVC loses its owners: their deletion may be the cause, and would delete it again. */
export function toSavedPvc({ metadata, spec }: KubePvc): SavedPvc {
  const { name, namespace, labels, deletionTimestamp, managedFields } = metadata;
  const ownerReferences = deletionTimestamp === undefined ? metadata.ownerReferences : [];
  const kept = Object.entries(metadata.annotations).filter(([key]) => !OF_BINDING.test(key));
  const annotations = { ...Object.fromEntries(kept), [REATTACHED]: "true" };
  return {
    metadata: { name, namespace, labels, annotations, ownerReferences },
    spec,
    managedFields,
  };
}

/** Whether the manifest of the PVC has `volumeName`. Flux would undo a change of it. */
export const statesItsVolume = ({ metadata: { annotations }, spec }: KubePvc): boolean =>
  spec.volumeName !== "" && !(BOUND_BY_CONTROLLER in annotations) && !(REATTACHED in annotations);

/** The spec of an owed PVC. Undefined if nobody has made it yet. */
export const readOwedPvc = async (
  objects: ObjectApi,
  { claim, saved }: OwedData,
): Promise<SavedPvc["spec"] | undefined> => saved?.spec ?? (await getPvc(objects, claim))?.spec;

/** Until format 12, a deleted PVC was saved on its volume, in one of these annotations. */
export const readSavedPvc = ({ metadata }: PersistentVolume): SavedPvc | undefined =>
  [PV_REATTACHING, "pulumi-microvm/saved-claim"]
    .map((key) => fromJson(savedPvcSchema, metadata.annotations[key]))
    .find(Boolean);
