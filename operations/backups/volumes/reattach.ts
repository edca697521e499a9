/**
 * Gives a released volume or a directory to a PVC: to the one that had it, or to any other.
 *
 * Example: shop/data had the volume A and was deleted. Flux has made it again, with the empty
 * volume B, which a pod uses. After a question, shop/data is owed A, and clients/owed takes the
 * steps. A PVC that is being deleted, and that only its pods hold, is owed its own volume.
 */
import { ProviderError, UnconfirmedLoss } from "../../../base/errors";
import type { Limits } from "../../../base/wait";
import { isHolderPod, retainHeldVolumes } from "../../../clients/kube/heldClaims";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../../clients/kube/objectClient";
import type { Pod } from "../../../clients/kube/objects";
import {
  getPersistentVolume,
  getPvc,
  isPvReserved,
  isVolumeReleased,
  listDeletedClaims,
  listPersistentVolumes,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { handOverOwedData, reserveVolume } from "../../../clients/owed/handOver";
import { holdOwedClaims, listPodsHolding, mustReplaceClaim } from "../../../clients/owed/hold";
import { forgetOwedData, getOwedData, listOwedData, oweData } from "../../../clients/owed/records";
import type { OwedWork } from "../../../clients/owed/records";
import { repeatRounds } from "../../../clients/owed/rounds";
import { readSavedClaim } from "../../../clients/owed/savedClaim";
import { REPLACED_BY } from "../../../contract/claimBackups";
import type { OwedData } from "../../../contract/owedData";
import { pvsNamed, refuseVolumeWithoutNode, requireOnePv } from "../../stack/releasedVolumes";
import { makeVolumeForDirectory, requireAdoption } from "./adoption";
import type { Adoption } from "./adoption";
import { choosePvToAttach, refuseUnfitVolume } from "./choice";
import type { VolumeWish } from "./choice";
import { describeVolume, hasNoData } from "./contents";
import type { VolumeContents } from "./contents";

const REJOIN =
  "No pod could mount it. Add that worker to the site again, with its name and its volumes, and " +
  "run up. Then repeat the command.";

export interface ReattachDialog {
  /**
   * Called once, before a change that ends pods. Throws to refuse. `isDeleted`: the PVC has the
   * volume now, and is being deleted.
   */
  confirm: (claim: string, pods: readonly Pod[], isDeleted: boolean) => Promise<void>;
  status: (text: string) => void;
  /** Absent: the data is known to be there. */
  isDataGone?: (volume: PersistentVolume) => Promise<boolean>;
}

export interface ReattachRequest extends VolumeWish, ReattachDialog {
  /** Called if a name means several volumes. */
  observeContents?: (volumes: readonly PersistentVolume[]) => Promise<VolumeContents>;
}

export interface AttachedVolume {
  volume: string;
  size: string;
  claim: string;
  /** False: there is no such PVC, and the volume is reserved for the next one. */
  isBound: boolean;
  /** The volumes that the PVC had in between, except those whose data is gone. */
  replaced: string[];
}

export interface ReattachResult extends AttachedVolume {
  /** The other PVCs of its pods that were being deleted, and have their volumes again. */
  siblings: AttachedVolume[];
}

/** A PVC, and the volume that it is to get. */
interface Pairing {
  claim: PvcName;
  volume: string;
}

export async function reattachVolume(
  api: KubeRequestSender,
  limits: Limits,
  request: ReattachRequest,
): Promise<ReattachResult> {
  const objects = new KubeRestClient(api, limits);
  const volume = await findVolumeToAttach(objects, request);
  const { name } = volume.metadata;
  const pairing = { claim: request.claim ?? volume.spec.claimRef, volume: name };
  const claim = await getPvc(objects, pairing.claim);
  if (claim?.metadata.uid !== volume.spec.claimRef.uid) {
    refuseUnfitVolume({ volume, claim }, pairing.claim, await listOwedData(objects));
    if (isVolumeReleased(volume) && (await request.isDataGone?.(volume))) {
      throw new ProviderError("input", `no worker has the data of the volume ${name}`, REJOIN);
    }
    if (!isPvReserved(volume) || claim) await refuseVolumeWithoutNode(objects, volume, REJOIN);
  }
  const owed = { source: { kind: "volume", volume: name }, saved: readSavedClaim(volume) } as const;
  const isOwn = pvcTitle(volume.spec.claimRef) === pvcTitle(pairing.claim);
  const work = { objects, call: { ...limits, status: request.status } };
  return attach(work, pairing, isOwn ? owed : { source: owed.source }, request);
}

/** The same for a directory that the cluster has no volume for, or one on another node. */
export async function adoptVolumeDirectory(
  api: KubeRequestSender,
  limits: Limits,
  { claim, volume, node, path }: Adoption,
  dialog: ReattachDialog,
): Promise<ReattachResult> {
  const objects = new KubeRestClient(api, limits);
  const hasVolume = await requireAdoption(objects, { claim, volume, node, path });
  if (hasVolume) return reattachVolume(api, limits, { ...dialog, name: volume, claim });
  const work = { objects, call: { ...limits, status: dialog.status } };
  const source = { kind: "directory", volume, node, path } as const;
  return attach(work, { claim, volume }, { source }, dialog);
}

async function findVolumeToAttach(
  objects: KubeRestClient,
  request: ReattachRequest,
): Promise<PersistentVolume> {
  const [all, deletedClaims, owed] = await Promise.all([
    listPersistentVolumes(objects),
    listDeletedClaims(objects),
    listOwedData(objects),
  ]);
  const deleted = deletedClaims.map(({ uid }) => uid);
  const named = pvsNamed(all, request.name);
  const observed = named.length > 1 ? await request.observeContents?.(named) : undefined;
  const contents: VolumeContents = observed ?? new Map();
  const chosen = choosePvToAttach({ all, deleted, owed, contents }, request);
  for (const one of named.filter((each) => each !== chosen && isVolumeReleased(each))) {
    if (hasNoData(one, contents)) request.status(`passing over ${describeVolume(one, contents)}`);
  }
  return chosen;
}

async function attach(
  work: OwedWork,
  pairing: Pairing,
  owed: Pick<OwedData, "source" | "saved">,
  dialog: ReattachDialog,
): Promise<ReattachResult> {
  const { objects } = work;
  const { claim: name } = pairing;
  const claim = await getPvc(objects, name);
  const due = owed.source.kind === "volume" ? pairing.volume : undefined;
  const pods = claim && mustReplaceClaim(claim, due) ? await ask(work, claim, pairing, dialog) : [];
  const needsHandOver =
    (await getOwedData(objects, name)) !== undefined ||
    (claim === undefined ? owed.saved !== undefined : !hasVolume(claim, due));
  const ended = needsHandOver ? await handOver(work, { ...owed, claim: name }, pods) : [];
  const isBound = (await getPvc(objects, name)) !== undefined;
  if (!isBound) await reserveForNextClaim(work, pairing);
  const all = await listPersistentVolumes(objects);
  const siblings = ended.filter(({ claim }) => pvcTitle(claim) !== pvcTitle(name));
  return {
    ...(await describeAttached(all, pairing, dialog)),
    isBound,
    siblings: await Promise.all(siblings.map((one) => describeAttached(all, one, dialog))),
  };
}

const hasVolume = (claim: KubePvc, volume: string | undefined): boolean =>
  claim.status.phase === "Bound" && !mustReplaceClaim(claim, volume);

/** Returns the pods whose end the user has agreed to. Throws if anything has changed meanwhile. */
async function ask(
  { objects }: OwedWork,
  { metadata, spec }: KubePvc,
  { volume }: Pairing,
  { confirm }: ReattachDialog,
): Promise<Pod[]> {
  const title = pvcTitle(metadata);
  const listPods = async (): Promise<Pod[]> =>
    (await listPodsHolding(objects, [metadata])).filter((pod) => !isHolderPod(pod));
  const readOwner = async (): Promise<string> =>
    JSON.stringify((await getPersistentVolume(objects, volume))?.spec.claimRef);
  const [pods, owner] = await Promise.all([listPods(), readOwner()]);
  if (pods.length === 0) return [];
  // This comes before the question, because a pod can end at any time.
  await retainHeldVolumes(objects, pods);
  await confirm(title, pods, spec.volumeName === volume && Boolean(metadata.deletionTimestamp));
  const changed = (what: string): UnconfirmedLoss =>
    new UnconfirmedLoss(`${what} has changed since the question; no volume is lost`);
  if ((await readOwner()) !== owner) throw changed(`the volume ${volume}`);
  const uid = (await getPvc(objects, metadata))?.metadata.uid;
  if (uid !== metadata.uid && !metadata.deletionTimestamp) throw changed(`the PVC ${title}`);
  const other = (await listPods()).find(({ uid }) => !pods.some((one) => one.uid === uid));
  if (other === undefined) return pods;
  throw new UnconfirmedLoss(`the pod ${other.name} uses the PVC ${title}, but was not listed`);
}

/** Also ends the wait of each other PVC of the namespace that is owed an existing volume. */
async function handOver(work: OwedWork, owed: OwedData, pods: readonly Pod[]): Promise<Pairing[]> {
  await oweData(work, [owed]);
  const listed = pods.map(({ uid }) => uid);
  const ready = [];
  for (const record of await holdOwedClaims(work, owed.claim.namespace, listed)) {
    const { claim, source } = record;
    if (source.kind === "volume") ready.push(record);
    if (source.kind !== "directory" || claim.name !== owed.claim.name) continue;
    ready.push(await makeVolumeForDirectory(work, record, source));
  }
  return (await handOverOwedData(work, ready)).flatMap(({ claim, source }) =>
    "volume" in source ? { claim, volume: source.volume } : [],
  );
}

/** Nothing has to be at hand when that PVC comes, so its wait ends too. */
async function reserveForNextClaim(work: OwedWork, { claim, volume }: Pairing): Promise<void> {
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
  return { volume, size, claim: pvcTitle(claim), isBound: true, replaced };
}
