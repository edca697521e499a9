/** Separates what a user has stated of a claim from its binding, to make it again. Pure. */
import { z } from "zod";
import type { KubePvc, PersistentVolume } from "../../../clients/kube/volumes";
import { REATTACHED } from "../../../contract/claimBackups";
import { fromJson } from "../../../contract/json";
import { PV_REATTACHING } from "../../stack/releasedVolumes";

/** Kubernetes sets it on a volume and a claim if it has chosen the one for the other. */
export const BOUND_BY_CONTROLLER = "pv.kubernetes.io/bound-by-controller";
/** The annotations of a claim that describe its binding and its provisioning. */
const OF_BINDING = /^(pv|volume|volume\.beta)\.kubernetes\.io\/(?!storage-class$)/;

const fields = z.record(z.string(), z.unknown());
export const savedClaimSchema = z.object({
  metadata: fields,
  spec: fields,
  managedFields: z.unknown().optional(),
});
/** What is needed to make a claim again. */
export type SavedClaim = z.infer<typeof savedClaimSchema>;

export function toSavedClaim({ metadata, spec }: KubePvc): SavedClaim {
  const { name, namespace, labels, ownerReferences } = metadata;
  const kept = Object.entries(metadata.annotations).filter(([key]) => !OF_BINDING.test(key));
  const annotations = { ...Object.fromEntries(kept), [REATTACHED]: "true" };
  return {
    metadata: { name, namespace, labels, annotations, ownerReferences },
    spec,
    managedFields: metadata.managedFields,
  };
}

export const savedClaimOf = ({ metadata }: PersistentVolume): SavedClaim | undefined =>
  fromJson(savedClaimSchema, metadata.annotations[PV_REATTACHING] ?? "{}");

/** Whether the manifest of the claim has `volumeName`. Flux would undo a change of it. */
export const statesItsVolume = ({ metadata: { annotations }, spec }: KubePvc): boolean =>
  spec.volumeName !== "" && !(BOUND_BY_CONTROLLER in annotations) && !(REATTACHED in annotations);

/** Annotates a volume with the claim that it loses, so that a later command can create it. */
export const SAVED_CLAIM = "pulumi-microvm/saved-claim";

export const formerClaimOf = ({ metadata }: PersistentVolume): SavedClaim | undefined =>
  fromJson(savedClaimSchema, metadata.annotations[SAVED_CLAIM]);

/** Saves a deleted claim. The deletion of an owner may be the cause, and would delete it again. */
export const toOwnerlessClaim = (claim: KubePvc): SavedClaim =>
  toSavedClaim({ ...claim, metadata: { ...claim.metadata, ownerReferences: [] } });
