/**
 * Stops the app of each PVC that is owed other data than it has. No file changes.
 *
 * Example: shop/db has the volume A, and is owed a backup.
 * 1. Retain A, and save the PVC in its record.
 * 2. Delete the PVC, and then the pods that keep it from going.
 *
 * Their replacements wait: the PVC is missing, or its record keeps it Pending. Each deletion names
 * the UID that the round has read, so the API server refuses it for any other object.
 */
import { UnconfirmedLoss } from "../../../base/errors";
import { dueVolume } from "../../contract/owedData";
import { holdsPvc, isHolderPod, retainHeldVolumes } from "../heldPvcs";
import type { ObjectApi } from "../../../clients/kube/objectClient";
import { parsePod } from "../../../clients/kube/objects";
import type { Pod } from "../../../clients/kube/objects";
import { podsApiPath } from "../../../clients/kube/podPaths";
import { setRetainPolicy } from "../retain";
import {
  getPersistentVolume,
  getPvc,
  hasRetainPolicy,
  pvcApiPath,
  pvcTitle,
  splitPvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc, PvcName } from "../../../clients/kube/volumes";
import { listOwedData, oweData, updateOwedData } from "./records";
import type { OwedRecord, OwedWork } from "./records";
import { repeatRounds } from "./rounds";
import type { Waiting } from "./rounds";
import { toSavedPvc } from "./savedPvc";

/** The pods that keep one of these PVCs of a namespace from going. Holders are among them. */
export async function listPodsHolding(
  objects: ObjectApi,
  pvcs: readonly PvcName[],
): Promise<Pod[]> {
  if (pvcs[0] === undefined) return [];
  const pods = (await objects.list(podsApiPath(pvcs[0].namespace))).map(parsePod);
  return pods.filter((pod) => pvcs.some((one) => holdsPvc(pod, { name: pvcTitle(one) })));
}

/** Whether the PVC must be made again, because it has another volume or is being deleted. */
export const mustReplacePvc = ({ metadata, spec }: KubePvc, due: string | undefined): boolean =>
  metadata.deletionTimestamp !== undefined || !["", due].includes(spec.volumeName);

/**
 * Returns the records of the namespace, once no pod can write to a former volume. `listed`: the
 * UIDs of the pods whose end the user has agreed to. A pod with a controller comes back anyway.
 * `names`: limits it to these PVCs.
 */
export async function holdOwedPvcs(
  work: OwedWork,
  namespace: string,
  listed: readonly string[],
  names?: readonly string[],
): Promise<OwedRecord[]> {
  await repeatRounds(work, namespace, () => beginHold(work, namespace, listed, names));
  return (await listOwedData(work.objects, namespace)).filter((one) => isNamed(one, names));
}

const isNamed = ({ claim }: OwedRecord, names: readonly string[] | undefined): boolean =>
  names?.includes(claim.name) ?? true;

/** Takes both steps, but does not wait. No further pod can mount these PVCs then. */
export async function beginHold(
  work: OwedWork,
  namespace: string,
  listed: readonly string[],
  names?: readonly string[],
): Promise<Waiting> {
  const { objects } = work;
  const all = await listOwedData(objects, namespace);
  const leaving = await selectLeavingPvcs(
    objects,
    all.filter((one) => isNamed(one, names)),
  );
  if (leaving.size === 0) return undefined;
  const pvcs = [...leaving.values()].map(({ metadata }) => metadata);
  const pods = await listPodsHolding(objects, pvcs);
  refuseUnlistedPods(pods, listed);
  if (await oweSiblingsTheirVolumes(work, pods, all))
    return beginHold(work, namespace, listed, names);
  for (const [record, pvc] of leaving) await keepPvc(objects, record, pvc);
  for (const pvc of pvcs.filter(({ deletionTimestamp }) => !deletionTimestamp)) {
    await objects.delete(pvcApiPath(pvc), pvc.uid);
  }
  // The scheduler gives no node to a pod whose PVC is being deleted.
  for (const { name, uid } of pods) await objects.delete(`${podsApiPath(namespace)}/${name}`, uid);
  return `waiting for the pods of ${namespace} to end`;
}

async function selectLeavingPvcs(
  objects: ObjectApi,
  records: readonly OwedRecord[],
): Promise<Map<OwedRecord, KubePvc>> {
  const pvcs = await Promise.all(records.map(({ claim }) => getPvc(objects, claim)));
  const leaving = new Map<OwedRecord, KubePvc>();
  for (const [index, record] of records.entries()) {
    const pvc = pvcs[index];
    if (pvc && mustReplacePvc(pvc, dueVolume(record))) leaving.set(record, pvc);
  }
  return leaving;
}

function refuseUnlistedPods(pods: readonly Pod[], listed: readonly string[]): void {
  const other = pods.find((pod) => !pod.owner && !isHolderPod(pod) && !listed.includes(pod.uid));
  if (other === undefined) return;
  throw new UnconfirmedLoss(
    `the pod ${other.namespace}/${other.name} was not listed, and nothing would make it again`,
  );
}

/** Other PVCs that are being deleted would go with these pods. Returns whether there were any. */
async function oweSiblingsTheirVolumes(
  work: OwedWork,
  pods: readonly Pod[],
  records: readonly OwedRecord[],
): Promise<boolean> {
  const siblings = (await retainHeldVolumes(work.objects, pods))
    .filter(({ name }) => !records.some(({ claim }) => pvcTitle(claim) === name))
    .map(({ name, volume }) => ({
      claim: splitPvcTitle(name),
      source: { kind: "volume", volume } as const,
    }));
  return (await oweData(work, siblings)).length > 0;
}

/** Step 1. A PVC without a volume is no loss, and its successor would be the same. */
async function keepPvc(objects: ObjectApi, record: OwedRecord, pvc: KubePvc): Promise<void> {
  const { volumeName } = pvc.spec;
  if (volumeName === "") return;
  const volume = await getPersistentVolume(objects, volumeName);
  if (volume !== undefined && !hasRetainPolicy(volume)) await setRetainPolicy(objects, volume);
  if (record.saved?.spec["volumeName"] === volumeName) return;
  const former = record.former ?? volumeName;
  await updateOwedData(objects, record, { former, saved: toSavedPvc(pvc) });
}
