/**
 * Tells which directory on the old disks has the last writes of a PVC. Pure.
 *
 * No file on a worker names the PVC of a directory, and one PVC can have several:
 *
 *     pvc-a   its first volume       the bucket names it as a volume of the PVC
 *     pvc-b   restored after that    nothing names it, but the PVC's pod had it mounted
 *     pvc-c   made by the recovery   the old worker has joined the live cluster, and made it too
 *
 * pvc-b has the last writes. Without the kubelet's record of that mount, it could also be of a PVC
 * that is younger than all backups. Then the owner chooses.
 */
import { withoutRandomSuffix } from "../../../pvcs/clients/directoryOwners";
import type { OldDirectory } from "./disks";

/** What the live cluster and the bucket know. PVCs and pods are NAMESPACE/NAME. */
export interface VolumeOwners {
  /** The PVCs that each volume has had. */
  pvcs: ReadonlyMap<string, readonly string[]>;
  /** The volumes that PVCs have now. */
  bound: readonly string[];
  /** The pods that mount the PVC in question, and no other one. */
  pods: readonly string[];
}

/** The directories that have files, and may be of the PVC. */
export function listRescueCandidates(
  pvc: string,
  directories: readonly OldDirectory[],
  { pvcs }: VolumeOwners,
): OldDirectory[] {
  const namespaceOf = (name: string): string | undefined => name.split("/")[0];
  const mayBeOfPvc = ({ volume, pods }: OldDirectory): boolean =>
    pvcs.get(volume)?.includes(pvc) ?? pods.every((pod) => namespaceOf(pod) === namespaceOf(pvc));
  return directories.filter((one) => !one.isEmpty && mayBeOfPvc(one));
}

/** Undefined if only the owner can tell. */
export function chooseRescueCandidate(
  all: readonly OldDirectory[],
  { pvcs, bound, pods }: VolumeOwners,
): OldDirectory | undefined {
  // The recovery has made the present volumes, so they are younger than the loss of this disk.
  const candidates = all.filter(
    ({ image, volume }) => !image.isReplaced || !bound.includes(volume),
  );
  const isNamed = ({ volume }: OldDirectory): boolean => pvcs.has(volume);
  const isOfApp = (pod: string): boolean =>
    pods.map(withoutRandomSuffix).includes(withoutRandomSuffix(pod));
  const mounted = candidates.filter((one) => one.pods.some((pod) => isNamed(one) || isOfApp(pod)));
  if (mounted.length > 0) return mounted.length === 1 ? mounted[0] : undefined;
  // Only the times of one disk can be compared.
  const images = new Set(candidates.map(({ image }) => image.name));
  if (images.size > 1 || !candidates.every(isNamed)) return undefined;
  return candidates.toSorted((a, b) => a.lastChange - b.lastChange).at(-1);
}
