/**
 * Gives the owed PVCs of a namespace their volumes, together, so that their app starts once.
 *
 * The steps for shop/db, which `holdOwedPvcs` has left missing or Pending:
 * 1. Wait until no other PVC has the volume, and reserve it for the name shop/db.
 * 2. Create the PVC as it was saved, or point the Pending one at the volume. All that Flux or Helm
 *    states stays the same.
 * 3. When it is bound, give its fields back to their managers, and delete its record.
 *
 * Each round reads the cluster and takes the next step, so a repeated command continues.
 */
import { ProviderError } from "../../../base/errors";
import {
  PVC_DATA_SINCE,
  MOVED_FROM,
  PV_REATTACHING,
  REATTACHED,
  REPLACED_BY,
  RESTORING_PVC,
} from "../../../backups/contract/pvcBackups";
import { ownCommand } from "../../../contract/commands";
import { OWN_FIELD_MANAGER } from "../../../contract/names";
import { dueVolume } from "../../contract/owedData";
import {
  ifNotFound,
  isConflict,
  isNamespaceEnding,
  isNotFound,
} from "../../../clients/kube/failure";
import type { KubeRestClient } from "../../../clients/kube/objectClient";
import {
  PV_API,
  pvcsApiPath,
  getPvc,
  isPvReserved,
  isVolumeReleased,
  listPersistentVolumes,
  patchObject,
  pvApiPath,
  pvcApiPath,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { mustReplacePvc } from "./hold";
import { forgetOwedData } from "./records";
import type { OwedRecord, OwedWork } from "./records";
import { repeatRounds } from "./rounds";
import type { Waiting } from "./rounds";
import { BOUND_BY_CONTROLLER } from "./savedPvc";

/** What one round has read of an owed PVC. */
interface Pair {
  record: OwedRecord;
  pvc: KubePvc | undefined;
  volume: PersistentVolume;
  /** The other volumes that have or had this PVC. */
  others: PersistentVolume[];
}

/**
 * Call it after `holdOwedPvcs`, when each source is a volume or `empty`. Returns the records that
 * have ended. The others wait on: nobody has made their PVC yet, as that of a further replica.
 */
export async function handOverOwedData(
  work: OwedWork,
  records: readonly OwedRecord[],
): Promise<OwedRecord[]> {
  const { objects } = work;
  const withVolume = records.filter(({ source }) => source.kind !== "empty");
  const unmade = new Set<OwedRecord>();
  let pairs: Pair[] = [];
  await repeatRounds(work, records[0]?.claim.namespace ?? "", async () => {
    pairs = (await readPairs(objects, withVolume)).filter(
      ({ record, pvc }) => pvc !== undefined || (record.saved && !unmade.has(record)),
    );
    return bindTogether(objects, pairs, unmade);
  });
  for (const pair of pairs) await finishBinding(objects, pair);
  const empty = records.filter(({ source }) => source.kind === "empty");
  for (const record of empty) await remakeWithoutVolume(objects, record);
  const ended = [...pairs.map(({ record }) => record), ...empty];
  for (const record of ended) await forgetOwedData(objects, record);
  return ended;
}

/** Reads the volumes first. If one is bound after that, a patch with its version fails. */
async function readPairs(objects: KubeRestClient, records: readonly OwedRecord[]): Promise<Pair[]> {
  const all = records.length === 0 ? [] : await listPersistentVolumes(objects);
  return Promise.all(
    records.map(async (record) => {
      const title = pvcTitle(record.claim);
      const due = dueVolume(record);
      const volume = all.find(({ metadata }) => metadata.name === due);
      if (volume === undefined) {
        const remedy = `To choose a backup: ${ownCommand(`pvc list ${record.claim.namespace}`)}`;
        throw new ProviderError("input", `the volume that ${title} waits for is deleted`, remedy);
      }
      const pvc = await getPvc(objects, record.claim);
      if (pvc !== undefined && mustReplacePvc(pvc, due)) {
        const what = `the PVC ${title} has changed meanwhile; no volume is lost`;
        throw new ProviderError("stale", what, "Repeat the command.");
      }
      const others = all.filter((one) => one !== volume && pvcTitle(one.spec.claimRef) === title);
      return { record, pvc, volume, others };
    }),
  );
}

/** Kubernetes has matched them. It cannot complete that itself while the record exists. */
const isMatched = ({ pvc, volume }: Pair): boolean =>
  pvc?.metadata.uid === volume.spec.claimRef.uid;

/** No PVC takes a step before all have taken the previous one. */
async function bindTogether(
  objects: KubeRestClient,
  pairs: readonly Pair[],
  unmade: Set<OwedRecord>,
): Promise<Waiting> {
  const open = pairs.filter((pair) => !isMatched(pair));
  const taken = open.find(({ volume }) => !isVolumeFree(volume));
  if (taken !== undefined) {
    return `waiting until ${pvcTitle(taken.volume.spec.claimRef)} has released its volume`;
  }
  let areReserved = true;
  for (const { volume, others, record } of open) {
    if (!(await reserveVolume(objects, volume, others, record.claim))) areReserved = false;
  }
  if (!areReserved) return "waiting for Kubernetes to reserve the volumes";
  const unbound = pairs.filter((pair) => !isMatched(pair) || pair.pvc?.status.phase !== "Bound");
  for (const { record, pvc, volume } of unbound) {
    const { name } = volume.metadata;
    if (pvc?.spec.volumeName === "") await pointPvcAtVolume(objects, pvc, name);
    if (!pvc && !(await createSavedPvc(objects, record, name))) unmade.add(record);
  }
  return unbound.length === 0 ? undefined : "waiting for Kubernetes to bind the PVCs";
}

const isVolumeFree = (volume: PersistentVolume): boolean =>
  isVolumeReleased(volume) || volume.spec.claimRef.uid === "";

/**
 * Reserves a free volume for the next PVC of this name. Returns true once Kubernetes has seen that.
 * `others`: the volumes that have or had that PVC.
 */
export async function reserveVolume(
  objects: KubeRestClient,
  volume: PersistentVolume,
  others: readonly PersistentVolume[],
  pvc: PvcName,
): Promise<boolean> {
  const owner = pvcTitle(volume.spec.claimRef);
  const isMoving = owner !== pvcTitle(pvc);
  const { resourceVersion, annotations } = volume.metadata;
  const isCurrent = !isMoving && isPvReserved(volume) && PV_REATTACHING in annotations;
  if (!isCurrent) {
    // With BOUND_BY_CONTROLLER, Kubernetes could drop the reservation and offer it to any PVC.
    const marks = { [PV_REATTACHING]: "{}", [REPLACED_BY]: null, [BOUND_BY_CONTROLLER]: null };
    // The data counts as accepted from here on, because the PVC may come after the command's end.
    const moved = isMoving && { [MOVED_FROM]: owner, [PVC_DATA_SINCE]: new Date().toISOString() };
    await patchObject(objects, pvApiPath(volume), {
      metadata: { resourceVersion, annotations: { ...marks, ...moved } },
      spec: {
        claimRef: {
          namespace: pvc.namespace,
          name: pvc.name,
          uid: null,
          resourceVersion: null,
        },
      },
    });
  }
  // Releases the volumes that earlier commands have reserved for the same PVC. Kubernetes does
  // that when a volume refers to a UID that no PVC has.
  for (const rival of others.filter(({ metadata }) => PV_REATTACHING in metadata.annotations)) {
    const { resourceVersion } = rival.metadata;
    await patchObject(objects, pvApiPath(rival), {
      metadata: { resourceVersion, annotations: { [PV_REATTACHING]: null } },
      spec: { claimRef: { uid: "none" } },
    });
  }
  return isCurrent && volume.status.phase === "Available";
}

/** Returns false if nothing was saved, or the namespace is gone. Flux or Helm must then do it. */
async function createSavedPvc(
  objects: KubeRestClient,
  { claim, saved }: OwedRecord,
  volumeName: string | undefined,
): Promise<boolean> {
  if (saved === undefined) return false;
  try {
    const spec = { ...saved.spec, volumeName };
    await objects.create(pvcsApiPath(claim.namespace), { metadata: saved.metadata, spec });
    return true;
  } catch (error) {
    if (isNotFound(error) || isNamespaceEnding(error)) return false;
    throw error;
  }
}

/** With `volumeName`, Kubernetes binds a reserved volume of any size and class. */
async function pointPvcAtVolume(
  objects: KubeRestClient,
  { metadata }: KubePvc,
  volumeName: string,
): Promise<void> {
  await patchObject(objects, pvcApiPath(metadata), {
    metadata: { resourceVersion: metadata.resourceVersion, annotations: { [REATTACHED]: "true" } },
    spec: { volumeName },
  });
}

/** Otherwise, the next server-side apply of a changed field would conflict with us. */
async function giveFieldsBack(objects: KubeRestClient, record: OwedRecord): Promise<void> {
  const managedFields = record.saved?.managedFields;
  if (managedFields === undefined) return;
  await patchObject(objects, pvcApiPath(record.claim), { metadata: { managedFields } });
}

/** Step 3. */
async function finishBinding(objects: KubeRestClient, pair: Pair): Promise<void> {
  const { record, pvc, volume, others } = pair;
  const { name, annotations: marks } = volume.metadata;
  const managers = pvc?.metadata.managedFields.map(({ manager }) => manager);
  if (managers?.includes(OWN_FIELD_MANAGER)) await giveFieldsBack(objects, record);
  const { former = name } = record;
  if (former !== name) {
    const metadata = { annotations: { [REPLACED_BY]: name } };
    await patchObject(objects, `${PV_API}/${former}`, { metadata }).catch(ifNotFound(undefined));
  }
  // The backups of the PVC until now may be those of another volume.
  const isNew = record.source.kind !== "volume";
  const hadOther = isNew || MOVED_FROM in marks || others.length > 0;
  const annotations = {
    [PV_REATTACHING]: null,
    [RESTORING_PVC]: null,
    [REATTACHED]: "true",
    ...(hadOther && { [PVC_DATA_SINCE]: pvc?.metadata.creationTimestamp }),
  };
  await patchObject(objects, pvApiPath(volume), { metadata: { annotations } });
}

/** Helm would not make it again. */
async function remakeWithoutVolume(objects: KubeRestClient, record: OwedRecord): Promise<void> {
  try {
    if (await createSavedPvc(objects, record, undefined)) await giveFieldsBack(objects, record);
  } catch (error) {
    // A StatefulSet or Flux has made it first.
    if (!isConflict(error)) throw error;
  }
}
