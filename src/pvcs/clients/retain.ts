/** Gives the volumes of PVCs the reclaim policy Retain. */
import { FORMER_RECLAIM_LABEL, isToRetain } from "../contract/retention";
import { ifNotFound } from "../../clients/kube/failure";
import type { ObjectApi } from "../../clients/kube/objectClient";
import {
  lifetimeOfPvc,
  pvcTitle,
  isScratchPvc,
  isVolumeReleased,
  hasRetainPolicy,
  listPvcs,
  listPersistentVolumes,
  patchObject,
  pvApiPath,
} from "../../clients/kube/volumes";
import type { KubePvc, PersistentVolume } from "../../clients/kube/volumes";

export interface Coverage {
  /** The volumes that would be erased with their PVC, although nobody wants that. */
  uncovered: PersistentVolume[];
  /** The UIDs of the PVCs that end with their pod or job. */
  ephemeral: string[];
}

/**
 * Finds the volumes to retain. Only its PVC shows whether a volume is ephemeral. So this lists
 * the PVCs too, unless each volume is retained already or has one of the `known` PVCs.
 */
export async function readCoverage(
  objects: ObjectApi,
  known: readonly string[] = [],
): Promise<Coverage> {
  const volumes = (await listPersistentVolumes(objects)).filter(endsWithPvc);
  const uids = volumes.map(({ spec }) => spec.claimRef.uid).sort();
  if (uids.every((uid) => known.includes(uid))) return { uncovered: [], ephemeral: uids };
  return coverageOf(volumes, await listPvcs(objects));
}

const endsWithPvc = (volume: PersistentVolume): boolean =>
  volume.spec.claimRef.uid !== "" && !isVolumeReleased(volume) && !hasRetainPolicy(volume);

/** Finds the volumes that would be erased with their PVCs, and the ephemeral PVCs. Pure. */
export function coverageOf(volumes: readonly PersistentVolume[], pvcs: KubePvc[]): Coverage {
  const byUid = new Map(pvcs.map((pvc) => [pvc.metadata.uid, pvc]));
  const coverage: Coverage = { uncovered: [], ephemeral: [] };
  for (const volume of volumes.filter(endsWithPvc)) {
    const pvc = byUid.get(volume.spec.claimRef.uid);
    // The PVC was deleted a moment ago, or it has got another volume.
    if (pvc === undefined || ![volume.metadata.name, ""].includes(pvc.spec.volumeName)) continue;
    if (isScratchPvc(pvc)) coverage.ephemeral.push(pvc.metadata.uid);
    const { annotations } = pvc.metadata;
    if (isToRetain(volume.metadata.labels, { ...lifetimeOfPvc(pvc), annotations })) {
      coverage.uncovered.push(volume);
    }
  }
  coverage.ephemeral.sort();
  return coverage;
}

export const pvPvcNames = (volumes: readonly PersistentVolume[]): string[] =>
  volumes.map(({ spec }) => pvcTitle(spec.claimRef)).sort();

/** Retains the volumes that are uncovered. Returns what it found before. */
export async function retainVolumes(objects: ObjectApi): Promise<Coverage> {
  const coverage = await readCoverage(objects);
  for (const volume of coverage.uncovered) await setRetainPolicy(objects, volume);
  return coverage;
}

/** Retains one volume. A volume that the user has retained does not get our label. */
export async function setRetainPolicy(
  objects: ObjectApi,
  volume: PersistentVolume,
  annotations: Readonly<Record<string, string>> = {},
): Promise<void> {
  const policy = volume.spec.persistentVolumeReclaimPolicy;
  const labels = hasRetainPolicy(volume) ? {} : { [FORMER_RECLAIM_LABEL]: policy };
  await patchObject(objects, pvApiPath(volume), {
    metadata: { labels, annotations },
    spec: { persistentVolumeReclaimPolicy: "Retain" },
  }).catch(ifNotFound(undefined));
}
