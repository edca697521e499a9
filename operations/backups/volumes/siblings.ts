/** Keeps the other Terminating PVCs of the pods that are deleted for the sake of one PVC. */
import { retainHeldVolumes } from "../../../clients/kube/heldClaims";
import type { ObjectApi } from "../../../clients/kube/objectClient";
import type { Pod } from "../../../clients/kube/objects";
import { setRetainPolicy } from "../../../clients/kube/retain";
import { getPersistentVolume, getPvc, pvcTitle } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import type { DeletedClaim } from "../../../contract/deletedClaims";
import { REPLACED_BY } from "../../stack/releasedVolumes";
import { SAVED_CLAIM, toOwnerlessClaim } from "./savedClaim";

/** Retains the volume of each, and saves the PVC on it, so that `reattach` can create it again. */
export async function keepSiblingClaims(
  objects: ObjectApi,
  own: PvcName,
  pods: readonly Pod[],
): Promise<DeletedClaim[]> {
  const held = await retainHeldVolumes(objects, pods);
  const siblings: DeletedClaim[] = [];
  for (const sibling of held.filter(({ name }) => name !== pvcTitle(own))) {
    const volume = await getPersistentVolume(objects, sibling.volume);
    // A restore of several PVCs has deleted this one itself, and gives it another volume.
    if (volume === undefined || REPLACED_BY in volume.metadata.annotations) continue;
    siblings.push(sibling);
    const claim = await getPvc(objects, volume.spec.claimRef);
    if (claim?.metadata.uid !== sibling.uid) continue;
    const saved = JSON.stringify(toOwnerlessClaim(claim));
    if (volume.metadata.annotations[SAVED_CLAIM] === saved) continue;
    await setRetainPolicy(objects, volume, { [SAVED_CLAIM]: saved });
  }
  return siblings;
}
