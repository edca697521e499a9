/**
 * Finds the PVCs that a directory without a volume may belong to. No file on the worker names the
 * PVC, so the result is a hint for the user, and never decides about data.
 */
import { PVC_DATA_SINCE, RESTORING_PVC } from "../../backups/contract/pvcBackups";
import type { KubeObject, ObjectApi } from "../../clients/kube/objectClient";
import { podsApiPath } from "../../clients/kube/podPaths";
import { listPersistentVolumes, listPvcs, mountedPvcs, pvcTitle } from "../../clients/kube/volumes";
import type { KubePvc, PersistentVolume } from "../../clients/kube/volumes";
import type { VolumeDirectory } from "./directories";

/** The former pod can still write while a restored cluster makes the PVC again. */
const OVERLAP_MS = 600_000;

/** Adds `likelyClaims`. Without a directory, it sends no request. */
export async function withLikelyPvcs(
  objects: ObjectApi,
  directories: readonly VolumeDirectory[],
): Promise<VolumeDirectory[]> {
  if (directories.length === 0) return [];
  const namespaces = new Set(directories.flatMap(({ pod }) => pod?.split("/", 1) ?? []));
  const [pvcs, volumes, pods] = await Promise.all([
    listPvcs(objects),
    listPersistentVolumes(objects),
    Promise.all([...namespaces].map((namespace) => objects.list(podsApiPath(namespace)))),
  ]);
  const open = pvcs.filter((pvc) => mayLackItsDirectory(pvc, volumes));
  return directories.map((directory) => {
    const likely = choosePvcs(directory, open, pods.flat());
    return { ...directory, likelyClaims: likely.map(({ metadata }) => pvcTitle(metadata)).sort() };
  });
}

/** Whether the PVC has no volume yet, or a local one whose data nobody has chosen. */
function mayLackItsDirectory(pvc: KubePvc, volumes: readonly PersistentVolume[]): boolean {
  if (RESTORING_PVC in pvc.metadata.annotations) return false;
  const volume = volumes.find(({ metadata }) => metadata.name === pvc.spec.volumeName);
  if (volume === undefined) return true;
  return volume.spec.csi === undefined && !(PVC_DATA_SINCE in volume.metadata.annotations);
}

/** The PVCs of the pod's successor. Without one, those that were made after the last write. */
function choosePvcs(
  { pod, lastWrite }: VolumeDirectory,
  pvcs: readonly KubePvc[],
  pods: readonly KubeObject[],
): KubePvc[] {
  const [namespace, name = ""] = pod?.split("/") ?? [];
  const near = pvcs.filter(
    ({ metadata }) => (namespace ?? metadata.namespace) === metadata.namespace,
  );
  const mounted = pods
    .filter(({ metadata }) => metadata.namespace === namespace)
    .filter(({ metadata }) => withoutRandomSuffix(metadata.name) === withoutRandomSuffix(name))
    .flatMap(mountedPvcs);
  const ofSuccessor = near.filter(({ metadata }) => mounted.includes(metadata.name));
  if (ofSuccessor.length > 0) return ofSuccessor;
  const since = lastWrite === undefined ? 0 : Date.parse(lastWrite) - OVERLAP_MS;
  return near.filter(({ metadata }) => Date.parse(metadata.creationTimestamp) >= since);
}

/** `web-8c94dd49d-pbd27` gives `web`. The pod of a StatefulSet keeps its name: `db-0`. */
export const withoutRandomSuffix = (pod: string): string =>
  pod.replace(/(-[bcdfghj-np-tv-xz24-9]{6,10})?-[bcdfghj-np-tv-xz24-9]{5}$/, "");
