/** The interim PVC, through which a restore fills the new volume of a PVC. */
import { sha256 } from "../../../base/hash";
import type { ObjectApi } from "../../../clients/kube/objectClient";
import { getPvc, pvcTitle } from "../../../clients/kube/volumes";
import type { PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { RESTORING_CLAIM } from "../../../contract/claimBackups";

const INTERIM_NAME = /^restore-[\da-f]{10}$/;

export const interimName = ({ namespace, name }: PvcName): PvcName => ({
  namespace,
  name: `restore-${sha256(name).slice(0, 10)}`,
});

/**
 * Selects the volumes of interim PVCs. The form of the name is no proof: a user's PVC can be
 * `restore-1798980000`. So the PVC or its volume must have our mark, or the name must be derived
 * from that of another PVC. `objects`: undefined for the volumes of a backup, which lists no PVCs.
 */
export async function selectInterimVolumes(
  volumes: readonly PersistentVolume[],
  objects: ObjectApi | undefined,
): Promise<PersistentVolume[]> {
  const derived = new Set(volumes.map(({ spec }) => pvcTitle(interimName(spec.claimRef))));
  const isInterim = async ({ metadata, spec }: PersistentVolume): Promise<boolean> => {
    if (RESTORING_CLAIM in metadata.annotations || derived.has(pvcTitle(spec.claimRef)))
      return true;
    const claim = objects && (await getPvc(objects, spec.claimRef));
    return claim !== undefined && RESTORING_CLAIM in claim.metadata.annotations;
  };
  const candidates = volumes.filter(({ spec }) => INTERIM_NAME.test(spec.claimRef.name));
  const verdicts = await Promise.all(candidates.map(isInterim));
  return candidates.filter((_, index) => verdicts[index]);
}
