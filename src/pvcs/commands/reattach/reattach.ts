/**
 * Gives released volumes or directories to PVCs: to those that had them, or to any others.
 *
 * Example: shop/data had the volume A and was deleted. Flux has made it again, with the empty
 * volume B, which a pod uses. After a question, shop/data is owed A, and pvcs/clients/owed takes
 * the steps. A PVC that is being deleted, and that only its pods hold, is owed its own volume.
 */
import { ProviderError, UnconfirmedLoss } from "../../../base/errors";
import type { Limits } from "../../../base/wait";
import { isHolderPod, retainHeldVolumes } from "../../clients/heldPvcs";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../../clients/kube/objectClient";
import type { Pod } from "../../../clients/kube/objects";
import {
  getPersistentVolume,
  getPvc,
  isPvReserved,
  isVolumeReleased,
  listDeletedPvcs,
  listPersistentVolumes,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { handOverOwedData, reserveVolume } from "../../clients/owed/handOver";
import { holdOwedPvcs, listPodsHolding, mustReplacePvc } from "../../clients/owed/hold";
import { forgetOwedData, getOwedData, listOwedData, oweData } from "../../clients/owed/records";
import type { OwedRecord, OwedWork } from "../../clients/owed/records";
import { repeatRounds } from "../../clients/owed/rounds";
import { readSavedPvc } from "../../clients/owed/savedPvc";
import { REPLACED_BY } from "../../../backups/contract/pvcBackups";
import { dueVolume } from "../../contract/owedData";
import type { OwedData } from "../../contract/owedData";
import { pvsNamed, refuseVolumeWithoutNode, requireOnePv } from "../releasedVolumes";
import { makeVolumeForDirectory, requireAdoption } from "./adoption";
import type { Adoption } from "./adoption";
import { choosePvToAttach, refuseUnfitVolume } from "./choice";
import type { VolumeWish } from "./choice";
import { describeVolume, hasNoData } from "./contents";
import type { VolumeContents } from "./contents";
import { discardInterim } from "../interim";

const REJOIN =
  "No pod could mount it. Add that worker to the site again, with its name and its volumes, and " +
  "run up. Then repeat the command.";

export interface ReattachDialog {
  /**
   * Called once, before a change that ends pods. Throws to refuse. `isDeleted`: the PVC has the
   * volume now, and is being deleted.
   */
  confirm: (pvc: string, pods: readonly Pod[], isDeleted: boolean) => Promise<void>;
  status: (text: string) => void;
  /** Absent: the data is known to be there. */
  isDataGone?: (volume: PersistentVolume) => Promise<boolean>;
  /** Called if a name means several volumes. */
  observeContents?: (volumes: readonly PersistentVolume[]) => Promise<VolumeContents>;
}

export interface AttachedVolume {
  volume: string;
  size: string;
  pvc: string;
  /** False: there is no such PVC, and the volume is reserved for the next one. */
  isBound: boolean;
  /** The volumes that the PVC had in between, except those whose data is gone. */
  replaced: string[];
}

/** A PVC, and the volume that it is to get. */
interface Pairing {
  claim: PvcName;
  volume: string;
}

interface Attachment extends Pairing, OwedData {}

/** What the user has named: a volume, or a directory that has none, or has one on another node. */
export type ReattachTarget = VolumeWish | Adoption;

/**
 * The PVCs of one namespace get their volumes together. Returns one result for each target, and
 * then those of the other PVCs of their pods that were being deleted.
 */
export async function reattachVolumes(
  api: KubeRequestSender,
  limits: Limits,
  targets: readonly ReattachTarget[],
  dialog: ReattachDialog,
): Promise<AttachedVolume[]> {
  const objects = new KubeRestClient(api, limits);
  const work = { objects, call: { ...limits, status: dialog.status } };
  const planned: Attachment[] = [];
  for (const target of targets) planned.push(await planAttachment(objects, target, dialog));
  const listed: string[] = [];
  const open: Attachment[] = [];
  for (const one of planned) {
    const pvc = await getPvc(objects, one.claim);
    const isReplaced = pvc !== undefined && mustReplacePvc(pvc, dueVolume(one));
    if (isReplaced) listed.push(...(await ask(objects, pvc, one, { ...dialog, listed })));
    const lacksIt = pvc ? isReplaced || pvc.status.phase !== "Bound" : one.saved !== undefined;
    if (lacksIt || (await getOwedData(objects, one.claim))) open.push(one);
  }
  const ended = await handOver(work, open, listed);
  const reserved: Pairing[] = [];
  for (const one of planned) {
    if ((await getPvc(objects, one.claim)) !== undefined) continue;
    await reserveForNextPvc(work, one);
    reserved.push(one);
  }
  const all = await listPersistentVolumes(objects);
  const siblings = ended.filter(({ volume }) => !planned.some((one) => one.volume === volume));
  return Promise.all(
    [...planned, ...siblings].map(async (one) => ({
      ...(await describeAttached(all, one, dialog)),
      isBound: !reserved.includes(one),
    })),
  );
}

/** Throws if the PVC cannot get it. */
async function planAttachment(
  objects: KubeRestClient,
  target: ReattachTarget,
  dialog: ReattachDialog,
): Promise<Attachment> {
  if ("path" in target && !(await requireAdoption(objects, target))) {
    const { claim, volume, node, path } = target;
    return { claim, volume, source: { kind: "directory", volume, node, path } };
  }
  const wish = "path" in target ? { name: target.volume, claim: target.claim } : target;
  const found = await findVolumeToAttach(objects, { ...dialog, ...wish });
  const { name: volume } = found.metadata;
  const { claimRef } = found.spec;
  const name = wish.claim ?? claimRef;
  const pvc = await getPvc(objects, name);
  if (pvc?.metadata.uid !== claimRef.uid) {
    refuseUnfitVolume({ volume: found, pvc }, name, await listOwedData(objects));
    if (isVolumeReleased(found) && (await dialog.isDataGone?.(found))) {
      throw new ProviderError("input", `no worker has the data of the volume ${volume}`, REJOIN);
    }
    if (!isPvReserved(found) || pvc) await refuseVolumeWithoutNode(objects, found, REJOIN);
  }
  const saved = pvcTitle(claimRef) === pvcTitle(name) ? readSavedPvc(found) : undefined;
  return { claim: name, volume, source: { kind: "volume", volume }, saved };
}

async function findVolumeToAttach(
  objects: KubeRestClient,
  request: VolumeWish & ReattachDialog,
): Promise<PersistentVolume> {
  const [all, deletedPvcs, owed] = await Promise.all([
    listPersistentVolumes(objects),
    listDeletedPvcs(objects),
    listOwedData(objects),
  ]);
  const deleted = deletedPvcs.map(({ uid }) => uid);
  const named = pvsNamed(all, request.name);
  const observed = named.length > 1 ? await request.observeContents?.(named) : undefined;
  const contents: VolumeContents = observed ?? new Map();
  const chosen = choosePvToAttach({ all, deleted, owed, contents }, request);
  for (const one of named.filter((each) => each !== chosen && isVolumeReleased(each))) {
    if (hasNoData(one, contents)) request.status(`passing over ${describeVolume(one, contents)}`);
  }
  return chosen;
}

/**
 * Returns the UIDs of the pods whose end the user has agreed to. Throws if anything has changed
 * meanwhile. `listed`: those of earlier questions.
 */
async function ask(
  objects: KubeRestClient,
  { metadata, spec }: KubePvc,
  { volume }: Pairing,
  { confirm, listed }: ReattachDialog & { listed: readonly string[] },
): Promise<string[]> {
  const title = pvcTitle(metadata);
  const listPods = async (): Promise<Pod[]> =>
    (await listPodsHolding(objects, [metadata])).filter((pod) => !isHolderPod(pod));
  const readOwner = async (): Promise<string> =>
    JSON.stringify((await getPersistentVolume(objects, volume))?.spec.claimRef);
  const [pods, owner] = await Promise.all([listPods(), readOwner()]);
  if (pods.every(({ uid }) => listed.includes(uid))) return [];
  // This comes before the question, because a pod can end at any time.
  await retainHeldVolumes(objects, pods);
  await confirm(title, pods, spec.volumeName === volume && Boolean(metadata.deletionTimestamp));
  const changed = (what: string): UnconfirmedLoss =>
    new UnconfirmedLoss(`${what} has changed since the question; no volume is lost`);
  if ((await readOwner()) !== owner) throw changed(`the volume ${volume}`);
  const uid = (await getPvc(objects, metadata))?.metadata.uid;
  if (uid !== metadata.uid && !metadata.deletionTimestamp) throw changed(`the PVC ${title}`);
  const other = (await listPods()).find(({ uid }) => !pods.some((one) => one.uid === uid));
  if (other === undefined) return pods.map((pod) => pod.uid);
  throw new UnconfirmedLoss(`the pod ${other.name} uses the PVC ${title}, but was not listed`);
}

/** Also ends the wait of each other PVC of these namespaces that is owed an existing volume. */
async function handOver(
  work: OwedWork,
  open: readonly Attachment[],
  listed: readonly string[],
): Promise<Pairing[]> {
  await oweData(work, open);
  // This may undo a restore that was interrupted.
  for (const { claim } of open) await discardInterim(work, claim);
  const ended: OwedData[] = [];
  for (const namespace of new Set(open.map(({ claim }) => claim.namespace))) {
    const ready: OwedRecord[] = [];
    for (const record of await holdOwedPvcs(work, namespace, listed)) {
      const { source } = record;
      if (source.kind === "volume") ready.push(record);
      if (source.kind === "directory" && open.some(({ volume }) => volume === source.volume)) {
        ready.push(await makeVolumeForDirectory(work, record, source));
      }
    }
    ended.push(...(await handOverOwedData(work, ready)));
  }
  return ended.map((one) => ({ claim: one.claim, volume: dueVolume(one) ?? "" }));
}

/** Nothing has to be at hand when that PVC comes, so its wait ends too. */
async function reserveForNextPvc(work: OwedWork, { claim, volume }: Pairing): Promise<void> {
  const { objects } = work;
  await repeatRounds(work, volume, async () => {
    const all = await listPersistentVolumes(objects);
    const own = requireOnePv(pvsNamed(all, volume), volume);
    if (!isVolumeReleased(own) && pvcTitle(own.spec.claimRef) === pvcTitle(claim)) {
      // The next PVC has come.
      if (await getPvc(objects, claim)) return undefined;
    }
    const others = pvsNamed(all, pvcTitle(claim)).filter((one) => one !== own);
    const isReserved = await reserveVolume(objects, own, others, claim);
    return isReserved ? undefined : "waiting for Kubernetes to reserve the volume";
  });
  const record = await getOwedData(objects, claim);
  if (record !== undefined) await forgetOwedData(objects, record);
}

/** The object of a volume stays after the loss of its host, but it keeps no data. */
export async function describeAttached(
  all: readonly PersistentVolume[],
  { claim, volume }: Pairing,
  { isDataGone }: Pick<ReattachDialog, "isDataGone">,
): Promise<AttachedVolume> {
  const replaced: string[] = [];
  for (const one of all.filter(({ metadata }) => metadata.annotations[REPLACED_BY] === volume)) {
    if (!(await isDataGone?.(one))) replaced.push(one.metadata.name);
  }
  const size = all.find(({ metadata }) => metadata.name === volume)?.spec.capacity.storage ?? "";
  return { volume, size, pvc: pvcTitle(claim), isBound: true, replaced };
}
