/**
 * Gives the backups of a renamed PVC to its present name alone.
 *
 * Example: the namespace `shop` became `store`. If all is lost before the next backup, only the
 * annotation in the tree says that store/db needs the backups of shop/db. And shop/db must not get
 * them too, or its data would count twice against the room.
 */
import type { PvcSnapshot } from "../../../backups/rules/receipts";
import { pvcTitle, splitPvcTitle } from "../../../clients/kube/volumes";
import { findPresentName, listStatedRenames } from "../../../pvcs/gitops/renames/stated";
import type { TreeObject } from "../../../gitops/tree/objects";

type Backups = ReadonlyMap<string, PvcSnapshot[]>;

/** `stated`: the PVCs of the tree. `known`: those that the cluster has, or will have. */
export async function followRenamedPvcs(
  backups: Backups,
  objects: readonly TreeObject[],
  { stated, known }: { stated: readonly string[]; known: readonly string[] },
): Promise<Map<string, PvcSnapshot[]>> {
  const words = await listStatedRenames(objects);
  const result = new Map(backups);
  for (const [pvc, snapshots] of backups) {
    if (stated.includes(pvc)) continue;
    const renamed = findPresentName(words, splitPvcTitle(pvc));
    const heir = renamed && pvcTitle(renamed);
    if (heir === undefined) continue;
    if (!backups.has(heir) && !known.includes(heir)) result.set(heir, snapshots);
    const isInherited = snapshots.every((one) => result.get(heir)?.includes(one));
    if (isInherited && !known.includes(pvc)) result.delete(pvc);
  }
  return result;
}
