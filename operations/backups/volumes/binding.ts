/** The changes that bind a volume to a claim. reattach.ts has their order. */
import { isNamespaceEnding, isNotFound } from "../../../clients/kube/failure";
import type { KubeRestClient } from "../../../clients/kube/objectClient";
import { setRetainPolicy } from "../../../clients/kube/retain";
import {
  claimsApiPath,
  getPersistentVolume,
  hasRetainPolicy,
  isPvReserved,
  patchObject,
  pvApiPath,
  pvcApiPath,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import {
  CLAIM_DATA_SINCE,
  MOVED_FROM,
  REATTACHED,
  RESTORING_CLAIM,
} from "../../../contract/claimBackups";
import { OWN_FIELD_MANAGER } from "../../../contract/names";
import {
  PV_REATTACHING,
  REPLACED_BY,
  isReservedByReattach,
  pvsNamed,
} from "../../stack/releasedVolumes";
import { BOUND_BY_CONTROLLER, SAVED_CLAIM, formerClaimOf, savedClaimOf } from "./savedClaim";
import type { SavedClaim } from "./savedClaim";

/** The volume to attach, among all of the cluster. */
export interface Volumes {
  volume: PersistentVolume;
  others: PersistentVolume[];
}

/** Retains the present volume of the claim, and notes on it which volume takes its place. */
export async function retainReplacedVolume(
  objects: KubeRestClient,
  claim: KubePvc,
  successor: string,
): Promise<void> {
  const own = await getPersistentVolume(objects, claim.spec.volumeName);
  if (own === undefined) return;
  if (hasRetainPolicy(own) && own.metadata.annotations[REPLACED_BY] === successor) return;
  await setRetainPolicy(objects, own, { [REPLACED_BY]: successor });
}

/**
 * Reserves the volume for the name of the claim, and saves the claim on it. Returns true once both
 * are done and Kubernetes has seen it.
 */
export async function reserveVolume(
  objects: KubeRestClient,
  { volume, others }: Volumes,
  claim: PvcName,
  saved: SavedClaim | undefined,
): Promise<boolean> {
  const owner = pvcTitle(volume.spec.claimRef);
  const isMoving = owner !== pvcTitle(claim);
  const rivals = pvsNamed(others, pvcTitle(claim)).filter(isReservedByReattach);
  // What a moving volume has saved is its former claim.
  const stored = (isMoving ? rivals : [volume, ...rivals]).map(savedClaimOf).find(Boolean);
  const former = isMoving ? undefined : formerClaimOf(volume);
  const text = JSON.stringify(saved ?? stored ?? former ?? {});
  const { resourceVersion, annotations } = volume.metadata;
  const isCurrent = !isMoving && isPvReserved(volume) && annotations[PV_REATTACHING] === text;
  if (!isCurrent) {
    // With BOUND_BY_CONTROLLER, Kubernetes could drop the reservation and offer it to any claim.
    const marks = { [PV_REATTACHING]: text, [REPLACED_BY]: null, [BOUND_BY_CONTROLLER]: null };
    await patchObject(objects, pvApiPath(volume), {
      metadata: { resourceVersion, annotations: { ...marks, ...(isMoving && markMove(owner)) } },
      spec: { claimRef: { ...claim, uid: null, resourceVersion: null } },
    });
  }
  // Releases the volumes that earlier commands have reserved for the same claim. Kubernetes does
  // that when a volume refers to a UID that no claim has.
  for (const rival of rivals) {
    const { resourceVersion } = rival.metadata;
    await patchObject(objects, pvApiPath(rival), {
      metadata: { resourceVersion, annotations: { [PV_REATTACHING]: null } },
      spec: { claimRef: { uid: "none" } },
    });
  }
  return isCurrent && volume.status.phase === "Available";
}

/** The data counts as accepted from here on, because the claim may come after the command's end. */
const markMove = (owner: string): object => ({
  [MOVED_FROM]: owner,
  [CLAIM_DATA_SINCE]: new Date().toISOString(),
  [SAVED_CLAIM]: null,
  [RESTORING_CLAIM]: null,
});

/**
 * Creates the claim as it was saved, and returns whether it has. If none was saved, Flux or Helm
 * must create it, because a guess could differ from its manifest.
 */
export async function createSavedClaim(
  objects: KubeRestClient,
  volume: PersistentVolume,
): Promise<boolean> {
  const saved = savedClaimOf(volume);
  if (saved === undefined) return false;
  const path = claimsApiPath(volume.spec.claimRef.namespace);
  try {
    const spec = { ...saved.spec, volumeName: volume.metadata.name };
    await objects.create(path, { metadata: saved.metadata, spec });
    return true;
  } catch (error) {
    if (isNotFound(error) || isNamespaceEnding(error)) return false;
    throw error;
  }
}

/** With `volumeName`, Kubernetes binds a reserved volume of any size and class. */
export async function pointClaimAtVolume(
  objects: KubeRestClient,
  { metadata }: KubePvc,
  volumeName: string,
): Promise<void> {
  await patchObject(objects, pvcApiPath(metadata), {
    metadata: { resourceVersion: metadata.resourceVersion, annotations: { [REATTACHED]: "true" } },
    spec: { volumeName },
  });
}

/** Removes the traces of the command, once the claim is bound. */
export async function finishBinding(
  objects: KubeRestClient,
  { volume, others }: Volumes,
  claim: KubePvc,
): Promise<void> {
  // Gives the fields back to their former managers. Otherwise, the next server-side apply of a
  // changed field would conflict with us.
  const managedFields = savedClaimOf(volume)?.managedFields;
  const hasOurFields = claim.metadata.managedFields.some(
    ({ manager }) => manager === OWN_FIELD_MANAGER,
  );
  if (managedFields !== undefined && hasOurFields) {
    await patchObject(objects, pvcApiPath(claim.metadata), { metadata: { managedFields } });
  }
  // The backups of the claim until now may be those of its other volume.
  const hadOther =
    MOVED_FROM in volume.metadata.annotations ||
    pvsNamed(others, pvcTitle(claim.metadata)).length > 0;
  const annotations = {
    [PV_REATTACHING]: null,
    [SAVED_CLAIM]: null,
    [REATTACHED]: "true",
    ...(hadOther && { [CLAIM_DATA_SINCE]: claim.metadata.creationTimestamp }),
  };
  await patchObject(objects, pvApiPath(volume), { metadata: { annotations } });
}
