/** One attempt to back up the PVCs that a namespace has on this worker. Each gets a receipt. */
import { randomBytes } from "node:crypto";
import { errorWithoutRemedy } from "../../base/errors";
import type { PvcOutcome } from "../clients/agent";
import { findPresentGeneration, readNotedGeneration } from "../rules/generations";
import type { PlacedPvc } from "../clients/placement";
import { pvcPathInSnapshot, readSnapshotTags } from "../rules/receipts";
import type { BackupAttempt, ListedSnapshot } from "../rules/receipts";
import { getPvc, pvcTitle } from "../../clients/kube/volumes";
import type { KubePvc } from "../../clients/kube/volumes";
import { PVC_ACCEPTED, PVC_DATA_SINCE, MOVED_FROM, REATTACHED } from "../contract/pvcBackups";
import { findDamageInBackup } from "./check/damage";
import { withWorkerLock } from "./lock";
import { captureMoment } from "./moment/capture";
import type { Captured, CaptureVolume } from "./moment/job";
import { whileFrozen } from "./moment/pause";
import { nameSquashedRoot } from "./mounted";
import { readExcludeOptions } from "./options";
import { VolumeReplaced, saveFiles, saveReceipt } from "./pass";
import type { AttemptSettings } from "./pass";
import { clearViewPlace, withViewPlaces } from "./places";
import { openVolumeDirectory } from "./volumes";
import type { Worker } from "./worker";
import { listWriters, requireLocalWriters } from "./writers";

const MAX_CAUSE_LENGTH = 300;

export interface PvcToBackUp extends PlacedPvc {
  /** Its snapshots and receipts in the bucket. */
  listed: readonly ListedSnapshot[];
  /** Also those under its former names. */
  attempts: readonly BackupAttempt[];
  /** The next number of the bucket. */
  serial: number;
}

/** The share of one PVC in the attempt. */
interface Part extends PvcToBackUp {
  settings: AttemptSettings;
  captured?: Captured | undefined;
  pauseMs?: number;
}

/** A PVC that is deleted or gets another volume meanwhile has no outcome. */
export async function backUpTogether(
  worker: Worker,
  pvcs: readonly PvcToBackUp[],
  ofRun: AttemptSettings["tags"],
): Promise<PvcOutcome[]> {
  const shared = { ...ofRun, attempt: randomBytes(8).toString("hex"), node: worker.node };
  const parts: Part[] = [];
  for (const one of pvcs) {
    const pvc = await readIfStillBound(worker, one);
    if (pvc !== undefined) parts.push(beginPart(worker, { ...one, pvc }, shared));
  }
  await captureParts(worker, parts);
  const outcomes: PvcOutcome[] = [];
  for (const part of parts) outcomes.push(...(await endPart(worker, part)));
  return outcomes;
}

async function readIfStillBound(
  { objects }: Worker,
  { pvc, volume }: PlacedPvc,
): Promise<KubePvc | undefined> {
  const now = await getPvc(objects, pvc.metadata);
  return now?.spec.volumeName === volume.metadata.name ? now : undefined;
}

function beginPart(worker: Worker, target: PvcToBackUp, shared: AttemptSettings["tags"]): Part {
  const { metadata } = target.pvc;
  const settings: AttemptSettings = {
    pvc: metadata,
    tags: { ...shared, ...describeVolume(target) },
    excludes: readExcludeOptions(metadata.annotations).words,
    parent: chooseParent(target),
    // While the API is down, nothing is restored, and the work of hours must not be lost.
    isReplaced: () =>
      readIfStillBound(worker, target).then(
        (pvc) => pvc === undefined,
        () => false,
      ),
  };
  return { ...target, settings };
}

/** The fields by which backups/rules/history.ts tells the volumes of a PVC apart. */
function describeVolume(target: PvcToBackUp): AttemptSettings["tags"] {
  const { pvc, volume, attempts, serial } = target;
  const { annotations, creationTimestamp } = pvc.metadata;
  const name = pvc.spec.volumeName;
  const isChosen = PVC_ACCEPTED in annotations || PVC_DATA_SINCE in volume.metadata.annotations;
  const noted = Math.max(readNotedGeneration(volume), readNotedGeneration(pvc));
  const generation = findPresentGeneration({ name, generation: noted, isChosen }, attempts);
  return {
    volume: name,
    from: volume.metadata.annotations[MOVED_FROM],
    since: creationTimestamp,
    accepted: String(isChosen || REATTACHED in annotations),
    generation: String(generation === Infinity ? serial : generation),
  };
}

/** restic compares inodes, so only a snapshot of the volume's live files saves it any reading. */
function chooseParent({ pvc, listed }: PvcToBackUp): string | undefined {
  const isUsable = (one: ListedSnapshot): boolean => {
    const { read, volume = pvc.spec.volumeName } = readSnapshotTags(one);
    const isData = one.paths.includes(pvcPathInSnapshot(pvc.metadata.name));
    return isData && read !== "moment" && volume === pvc.spec.volumeName;
  };
  return listed
    .filter(isUsable)
    .sort((a, b) => Date.parse(a.time) - Date.parse(b.time))
    .at(-1)?.id;
}

function toFailure({ signal }: Worker, error: unknown): Captured {
  signal.throwIfAborted();
  return { fault: "error", cause: errorWithoutRemedy(error) };
}

type OpenPart = CaptureVolume & { part: Part; close: () => Promise<unknown> };

async function openPart(worker: Worker, part: Part): Promise<OpenPart> {
  const { settings, volume } = part;
  const place = await clearViewPlace(worker, volume);
  return {
    ...(await openVolumeDirectory(worker, volume, "read")),
    part,
    place,
    excludes: settings.excludes,
    save: (request) => saveFiles(worker, settings, request),
    requirePausable: () => requireLocalWriters(worker, settings.pvc),
  };
}

/** Gives each part its `captured`. */
async function captureParts(worker: Worker, parts: readonly Part[]): Promise<void> {
  const volumes: OpenPart[] = [];
  try {
    for (const part of parts) {
      await openPart(worker, part).then(
        (opened) => volumes.push(opened),
        (error: unknown) => (part.captured = toFailure(worker, error)),
      );
    }
    const results = await captureMoment({
      volumes,
      signal: worker.signal,
      whilePaused: (busy, work) => whilePartsPaused(worker, busy, work),
      withPlaces: withViewPlaces,
    });
    for (const [{ part, directory }, { cause, ...captured }] of results) {
      part.captured = { ...captured, ...(cause && { cause: nameSquashedRoot(directory, cause) }) };
    }
  } finally {
    // The timer deletes a holder that is left.
    await Promise.allSettled(volumes.map(({ close }) => close()));
  }
}

/** Two pauses at once would lengthen each other. */
function whilePartsPaused<T>(
  worker: Worker,
  volumes: readonly OpenPart[],
  work: (limit: AbortSignal) => Promise<T>,
): Promise<T> {
  const pvcs = volumes.map(({ part }) => part.settings.pvc);
  const onThaw = (ms: number): void => {
    for (const { part } of volumes) part.pauseMs = (part.pauseMs ?? 0) + ms;
  };
  return withWorkerLock(worker, "pause", async () =>
    whileFrozen(await listWriters(worker, pvcs), { signal: worker.signal, onThaw }, work),
  );
}

async function findFault(worker: Worker, { pvc, captured = {} }: Part): Promise<Captured> {
  if (captured.fault !== undefined || captured.snapshot === undefined) return captured;
  const cause = readExcludeOptions(pvc.metadata.annotations).fault;
  if (cause !== undefined) return { fault: "annotation", cause };
  return (await findDamageInBackup(worker, captured.snapshot)) ?? {};
}

async function endPart(worker: Worker, part: Part): Promise<PvcOutcome[]> {
  const { pvc, settings, captured, pauseMs } = part;
  const { kind: read, moment } = captured ?? {};
  const { fault, cause } = await findFault(worker, part);
  const ofSnapshot = fault === undefined ? "complete" : "incomplete";
  const result = read === undefined ? "failed" : ofSnapshot;
  const outcome = { claim: pvcTitle(pvc.metadata), result, fault, cause, pauseMs } as const;
  try {
    const fields = { read, moment: moment?.toISOString(), result, fault, serial: `${part.serial}` };
    await saveReceipt(worker, settings, { ...fields, cause: cause?.slice(0, MAX_CAUSE_LENGTH) });
    return [outcome];
  } catch (error) {
    if (error instanceof VolumeReplaced) return [];
    return [{ ...outcome, result: "failed", ...toFailure(worker, error) }];
  }
}
