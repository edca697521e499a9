/** Backs up the PVCs of this worker, one after another. Each attempt ends with a receipt. */
import { createHash, randomBytes } from "node:crypto";
import { dirname, join } from "node:path";
import { errorWithoutRemedy } from "../../base/errors";
import { outputOf } from "../../base/process";
import type { BackupRunRequest, ClaimOutcome } from "../../clients/backups/agent";
import { findLaterLine } from "../../clients/backups/lines";
import { placeClaims } from "../../clients/backups/placement";
import type { PlacedClaim } from "../../clients/backups/placement";
import {
  claimPathInSnapshot,
  groupByClaim,
  listClaimSnapshots,
  readSnapshotTags,
} from "../../clients/backups/receipts";
import type { ListedSnapshot } from "../../clients/backups/receipts";
import { getPvc, isProvisionedName, localVolumePath, pvcTitle } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import {
  CLAIM_ACCEPTED,
  CLAIM_DATA_SINCE,
  MOVED_FROM,
  REATTACHED,
} from "../../contract/claimBackups";
import { ifWorkerLockIsFree, withWorkerLock } from "./lock";
import { captureMoment } from "./moment/capture";
import type { Captured } from "./moment/capture";
import { whileFrozen, withWatchdog } from "./moment/pause";
import { readExcludeOptions } from "./options";
import { saveFiles, saveReceipt } from "./pass";
import type { AttemptSettings } from "./pass";
import { listWriters, withVolumeDirectory } from "./volumes";
import type { Worker } from "./worker";

const MAX_CAUSE_LENGTH = 300;

export interface ClaimToBackUp extends PlacedClaim {
  /** Its snapshots and receipts in the bucket. */
  listed: readonly ListedSnapshot[];
}

/** `withLock` decides what happens to a volume whose earlier backup still runs. */
export async function backUpWorkerClaims(
  worker: Worker,
  run: BackupRunRequest,
  select: (candidate: ClaimToBackUp) => boolean,
  withLock: typeof ifWorkerLockIsFree = withWorkerLock,
): Promise<ClaimOutcome[]> {
  const [placed, snapshots] = await Promise.all([
    placeClaims(worker.objects, worker.settings),
    worker.restic.listSnapshots().then(groupByClaim),
  ]);
  const selected = placed
    .filter(({ node, volume }) => node === worker.node && volume.spec.volumeMode !== "Block")
    .map((one) => ({ ...one, listed: snapshots.get(pvcTitle(one.claim.metadata)) ?? [] }))
    .filter(select)
    // A first backup can take days, so it comes last.
    .sort((a, b) => Number(a.listed.length === 0) - Number(b.listed.length === 0));
  const outcomes: ClaimOutcome[] = [];
  for (const one of selected) {
    const work = async (): Promise<ClaimOutcome | undefined> => {
      // After a restore meanwhile, a backup of the former volume would look like a second writer.
      const claim = await getPvc(worker.objects, one.claim.metadata);
      const isSame = claim?.spec.volumeName === one.volume.metadata.name;
      const ofRun = describeRun(run, one.claim.metadata.namespace, placed);
      return isSame ? backUpClaim(worker, { ...one, claim }, ofRun) : undefined;
    };
    const outcome = await withLock(worker, one.volume.metadata.name, work);
    if (outcome !== undefined) outcomes.push(outcome);
  }
  return outcomes;
}

function describeRun(
  { key, time }: BackupRunRequest,
  namespace: string,
  placed: readonly PlacedClaim[],
): AttemptSettings["tags"] {
  const own = placed.filter(
    ({ claim, volume }) =>
      claim.metadata.namespace === namespace && volume.spec.volumeMode !== "Block",
  );
  const run = createHash("sha256").update(`${key} ${namespace}`).digest("hex").slice(0, 8);
  return { run, runTime: time, runPvcs: String(own.length + (own[0]?.owedSiblings ?? 0)) };
}

async function backUpClaim(
  worker: Worker,
  target: ClaimToBackUp,
  ofRun: AttemptSettings["tags"],
): Promise<ClaimOutcome> {
  const { metadata } = target.claim;
  const options = readExcludeOptions(metadata.annotations);
  const attempt: AttemptSettings = {
    claim: metadata,
    tags: {
      ...describeAttempt(target),
      ...ofRun,
      node: worker.node,
      moment: new Date().toISOString(),
    },
    excludes: options.words,
    parent: chooseParent(target),
  };
  const outcome: ClaimOutcome = { claim: pvcTitle(metadata), result: "failed" };
  const fail = (error: unknown): void => {
    worker.signal.throwIfAborted();
    const cause = errorWithoutRemedy(error);
    Object.assign(outcome, { result: "failed", fault: "error", cause });
  };
  let read: Captured["kind"] | undefined;
  const snapshots = listClaimSnapshots(target.listed, metadata.name);
  if (findLaterLine(target.claim, snapshots, Date.now()) !== undefined) {
    outcome.fault = "stale";
  } else {
    try {
      const onThaw = (ms: number): void => void (outcome.pauseMs = ms);
      const { kind, ...found } = await captureVolume(worker, target.volume, attempt, onThaw);
      read = kind;
      Object.assign(outcome, options.fault && { fault: "annotation", cause: options.fault }, found);
      outcome.result = outcome.fault === undefined ? "complete" : "incomplete";
    } catch (error) {
      fail(error);
    }
  }
  const { result, fault, cause } = outcome;
  const fields = { read, result, fault, cause: cause?.slice(0, MAX_CAUSE_LENGTH) };
  await saveReceipt(worker.restic, attempt, fields).catch(fail);
  return outcome;
}

/** The fields by which clients/backups/history.ts tells the volumes of a PVC apart. */
function describeAttempt({
  claim: { metadata, spec },
  volume,
}: PlacedClaim): AttemptSettings["tags"] {
  const accepted = metadata.annotations[CLAIM_ACCEPTED];
  const isChosen =
    REATTACHED in metadata.annotations || CLAIM_DATA_SINCE in volume.metadata.annotations;
  return {
    attempt: randomBytes(8).toString("hex"),
    volume: spec.volumeName,
    from: volume.metadata.annotations[MOVED_FROM],
    since: metadata.creationTimestamp,
    accepted: String(accepted !== undefined || isChosen),
    // After a restore, the annotation has no time.
    chosen: Number.isNaN(Date.parse(accepted ?? "")) ? undefined : accepted,
  };
}

/** restic compares inodes, so only a snapshot of the volume's live files saves it any reading. */
function chooseParent({ claim, listed }: ClaimToBackUp): string | undefined {
  const isUsable = (one: ListedSnapshot): boolean => {
    const { read, volume = claim.spec.volumeName } = readSnapshotTags(one);
    const isData = one.paths.includes(claimPathInSnapshot(claim.metadata.name));
    return isData && read !== "moment" && volume === claim.spec.volumeName;
  };
  return listed
    .filter(isUsable)
    .sort((a, b) => Date.parse(a.time) - Date.parse(b.time))
    .at(-1)?.id;
}

function captureVolume(
  worker: Worker,
  volume: PersistentVolume,
  attempt: AttemptSettings,
  onThaw: (ms: number) => void,
): Promise<Captured> {
  const place = chooseViewPlace(worker, volume);
  const removePlace = (): Promise<string> => outputOf("rm", ["-rf", "--", place]);
  worker.status(`backing up ${pvcTitle(attempt.claim)}`);
  return withVolumeDirectory(worker, volume, async (directory, signal) => {
    // A power cut may have left it.
    await removePlace();
    return captureMoment({
      directory,
      place,
      hasExcludes: attempt.excludes.length > 0,
      signal,
      save: (request) => saveFiles(worker, attempt, request),
      // Two PVCs can have the same pod, and the end of one pause would end the other.
      whilePaused: (work) =>
        withWorkerLock(worker, "pause", async () =>
          whileFrozen(await listWriters(worker, attempt.claim), { signal, onThaw }, work),
        ),
      withPlace: (work) =>
        withWatchdog({ script: 'rm -rf -- "$1"', args: [place] }, () =>
          work().finally(removePlace),
        ),
    });
  });
}

/** Beside a directory of the provisioner, because a clone cannot leave its file system. */
function chooseViewPlace({ diskDirectory }: Worker, volume: PersistentVolume): string {
  const { name } = volume.metadata;
  const local = isProvisionedName(name) ? localVolumePath(volume) : undefined;
  return join(local === undefined ? diskDirectory : dirname(local), `.view-of-${name}`);
}
