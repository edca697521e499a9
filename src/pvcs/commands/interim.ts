/** The interim PVC, through which a restore fills the new volume of a PVC. */
import { ProviderError } from "../../base/errors";
import { sha256 } from "../../base/hash";
import { ApiFailure } from "../../clients/kube/failure";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { podApiPath } from "../../clients/kube/podPaths";
import {
  PV_API,
  pvcsApiPath,
  getPersistentVolume,
  getPvc,
  isProvisionedName,
  isVolumeReleased,
  patchObject,
  pvApiPath,
  pvcApiPath,
  pvcTitle,
} from "../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../clients/kube/volumes";
import type { OwedRecord, OwedWork } from "../clients/owed/records";
import { repeatRounds } from "../clients/owed/rounds";
import { readOwedPvc } from "../clients/owed/savedPvc";
import { BACKUP_ANNOTATION } from "../../backups/contract/backups";
import { RESTORING_PVC } from "../../backups/contract/pvcBackups";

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
    if (RESTORING_PVC in metadata.annotations || derived.has(pvcTitle(spec.claimRef))) return true;
    const pvc = objects && (await getPvc(objects, spec.claimRef));
    return pvc !== undefined && RESTORING_PVC in pvc.metadata.annotations;
  };
  const candidates = volumes.filter(({ spec }) => INTERIM_NAME.test(spec.claimRef.name));
  const verdicts = await Promise.all(candidates.map(isInterim));
  return candidates.filter((_, index) => verdicts[index]);
}

/** Undefined if there is none. Throws if a PVC of the user has its name. */
async function getInterim(objects: ObjectApi, pvc: PvcName): Promise<KubePvc | undefined> {
  const interim = await getPvc(objects, interimName(pvc));
  if (!interim || interim.metadata.annotations[RESTORING_PVC] === pvcTitle(pvc)) return interim;
  const what = `no restore has made the PVC ${pvcTitle(interim.metadata)}`;
  throw new ProviderError("foreign", what, "Repeat the command when no PVC has that name.");
}

/** An interrupted restore continues with its volume. */
export async function ensureInterim(work: OwedWork, record: OwedRecord): Promise<KubePvc> {
  const { objects } = work;
  const title = pvcTitle(record.claim);
  await repeatRounds(work, title, async () => {
    const interim = await getInterim(objects, record.claim);
    if (interim === undefined) await createInterim(work, record);
    return interim?.metadata.deletionTimestamp && "waiting for the end of an earlier restore";
  });
  return (await getInterim(objects, record.claim)) ?? failForDeletion(record.claim);
}

async function createInterim({ objects }: OwedWork, record: OwedRecord): Promise<void> {
  const title = pvcTitle(record.claim);
  const interim = interimName(record.claim);
  const { accessModes, resources, storageClassName } = (await readOwedPvc(objects, record)) ?? {};
  const annotations = { [RESTORING_PVC]: title, [BACKUP_ANNOTATION]: "false" };
  try {
    await objects.create(pvcsApiPath(interim.namespace), {
      metadata: { ...interim, annotations },
      spec: { accessModes, resources, storageClassName },
    });
  } catch (error) {
    if (!(error instanceof ApiFailure) || error.code !== 403) throw error;
    throw new ProviderError(
      "operation",
      `${title} cannot get a new volume: ${error.message}`,
      "A restore needs a second PVC of the same size while it runs. Allow that, for example " +
        "in the ResourceQuota, and repeat the command.",
    );
  }
}

function failForDeletion(pvc: PvcName): never {
  const what = `the new volume of ${pvcTitle(pvc)} was deleted meanwhile`;
  throw new ProviderError("operation", what, "Repeat the command.");
}

export async function requireInterimVolume(
  { objects }: OwedWork,
  pvc: PvcName,
): Promise<PersistentVolume> {
  const name = (await getInterim(objects, pvc))?.spec.volumeName;
  return (name && (await getPersistentVolume(objects, name))) || failForDeletion(pvc);
}

/** Its holder has the same name. */
async function deleteInterim({ objects }: OwedWork, interim: KubePvc): Promise<void> {
  const holder = await objects.get(podApiPath(interim));
  if (holder !== undefined) await objects.delete(podApiPath(holder), holder.metadata.uid);
  await objects.delete(pvcApiPath(interim.metadata), interim.metadata.uid);
}

/** Deletes the interim PVC of this one with its volume, if there is one. No app has used that. */
export async function discardInterim(work: OwedWork, pvc: PvcName): Promise<void> {
  const interim = await getInterim(work.objects, pvc);
  if (interim === undefined) return;
  const { volumeName } = interim.spec;
  if (isProvisionedName(volumeName)) {
    const spec = { persistentVolumeReclaimPolicy: "Delete" };
    await patchObject(work.objects, `${PV_API}/${volumeName}`, { spec });
  }
  await deleteInterim(work, interim);
}

/** Turns the filled volume into a released one of its PVC. Discards that of any other restore. */
export async function releaseInterim(work: OwedWork, record: OwedRecord): Promise<void> {
  const { objects } = work;
  const { claim, source, filled } = record;
  if (source.kind !== "backup" || filled === undefined) return discardInterim(work, claim);
  await repeatRounds(work, pvcTitle(claim), async () => {
    const volume = (await getPersistentVolume(objects, filled)) ?? failForDeletion(claim);
    if (volume.spec.claimRef.name !== interimName(claim).name) return undefined;
    if (isVolumeReleased(volume)) {
      // It stays released, because no PVC has the UID that it refers to.
      await patchObject(objects, pvApiPath(volume), { spec: { claimRef: { name: claim.name } } });
      return undefined;
    }
    const interim = await getInterim(objects, claim);
    if (interim !== undefined) await deleteInterim(work, interim);
    return `waiting for the new volume of ${pvcTitle(claim)}`;
  });
}
