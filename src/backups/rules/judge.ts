/**
 * Judges the backups by what the bucket has. `status`, the last lines of a command and the daily
 * check all use it. Pure.
 *
 * A PVC is fine if its present volume has a recent, complete backup, and if no other volume has
 * backups that the user has not decided on. history.ts tells the volumes apart.
 */
import { z } from "zod";
import { DAY_MS } from "../../base/wait";
import type { BackupSettings } from "../contract/backups";
import { PVC_ACCEPTED, RESTORING_PVC } from "../contract/pvcBackups";
import { isVolumeReleased, pvcTitle } from "../../clients/kube/volumes";
import type { KubePvc, PersistentVolume } from "../../clients/kube/volumes";
import { FIRST_GENERATION, isSnapshotAfter, readNotedGeneration } from "./generations";
import {
  dividePvcHistory,
  findUnrestoredSnapshot,
  formatSnapshotTime,
  isBackupFromFuture,
  volumeDataSince,
} from "./history";
import type { PvcHistory } from "./history";
import { needsNoBackup } from "../clients/installation";
import type { InstalledBackups } from "../clients/installation";
import { BACKUP_FAULTS, isSnapshotIncomplete } from "./receipts";
import type { BackupAttempt, StoredSnapshot } from "./receipts";
import { followPvcRenames } from "./renames";
import { nextScheduledRun } from "../../base/cron";

/** How long a backup or a check may take after its time. */
export const BACKUP_GRACE_MS = DAY_MS / 4;

/** NAMESPACE/NAME. */
const claim = z.string();
const time = z.string();

/** It is a schema, because the daily check records its faults. */
export const judgedFault = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("overdue"), claim }),
  /** The last attempt that has ended was not complete. */
  z.object({
    kind: z.literal("attempt"),
    claim,
    result: z.enum(["incomplete", "failed"]),
    fault: z.enum(BACKUP_FAULTS).optional().catch("error"),
    cause: z.string().optional(),
  }),
  /** It has a new volume. `time`: of the backup to restore. `released`: the volume of that one. */
  z.object({ kind: z.literal("replaced"), claim, time, released: z.string().optional() }),
  /** It has backups, but no volume. */
  z.object({ kind: z.literal("unbound"), claim }),
  /** Another cluster backs up another volume under its name, and has last tried at `time`. */
  z.object({
    kind: z.literal("writer"),
    claim,
    time,
    /** The time of the last complete backup of the present volume. */
    newest: time.optional(),
    /** The last backup of the other volume. A complete one is preferred. */
    other: z.object({ snapshot: z.string(), time }).optional(),
  }),
  /** It has `volumeMode: Block`. */
  z.object({ kind: z.literal("block"), claim }),
  /** The bucket has no fresh backup of the cluster. */
  z.object({ kind: z.literal("cluster"), cause: z.string() }),
]);
export type JudgedFault = z.infer<typeof judgedFault>;

export interface PvcBackup {
  /** `excluded`: by an annotation or by the site, or it is ephemeral. */
  state: "scheduled" | "overdue" | "excluded";
  /** The time of the newest complete backup of its present volume. */
  newest?: string;
}

export interface PvcBackups {
  /** By NAMESPACE/NAME of each PVC that has a volume. */
  claims: Record<string, PvcBackup>;
  /** Absent if the bucket was not read. */
  faults?: JudgedFault[];
}

export interface BackupFacts {
  settings: InstalledBackups;
  pvcs: readonly KubePvc[];
  volumes: readonly PersistentVolume[];
  /** Those of the PVCs' repository. Undefined if it was not read. */
  snapshots: readonly StoredSnapshot[] | undefined;
}

/** A PVC with its volume, and with what the bucket has under its name. */
interface BoundPvc {
  title: string;
  pvc: KubePvc;
  volume: PersistentVolume;
  attempts: BackupAttempt[];
  history: PvcHistory;
  newest: string | undefined;
}

export function judgePvcBackups(facts: BackupFacts, now: number): PvcBackups {
  const { settings, pvcs, volumes, snapshots } = facts;
  const stored = followPvcRenames(snapshots ?? [], volumes);
  const byName = new Map(volumes.map((one) => [one.metadata.name, one]));
  const rows: PvcBackups["claims"] = {};
  const faults: JudgedFault[] = [];
  for (const pvc of pvcs) {
    const title = pvcTitle(pvc.metadata);
    const attempts = stored.get(title)?.attempts ?? [];
    const volume = byName.get(pvc.spec.volumeName);
    const isExcluded = needsNoBackup(pvc, settings) || RESTORING_PVC in pvc.metadata.annotations;
    const isJudged = !isExcluded && pvc.metadata.deletionTimestamp === undefined;
    if (volume === undefined) {
      const awaitsData = isJudged && title !== settings.giteaClaim;
      if (awaitsData && attempts.some((one) => one.snapshot && !isGivenUp(one, pvc))) {
        faults.push({ kind: "unbound", claim: title });
      }
      continue;
    }
    const bound = joinPvc(pvc, volume, attempts, now);
    const isLate = snapshots !== undefined && isOverdue(bound, settings, now);
    rows[title] = {
      state: isExcluded ? "excluded" : isLate ? "overdue" : "scheduled",
      ...(bound.newest && { newest: bound.newest }),
    };
    if (isJudged) faults.push(...judgePvc(bound, facts, now));
  }
  return { claims: rows, ...(snapshots && { faults }) };
}

/** Whether the user has since said that the PVC goes on without the data of this backup. */
const isGivenUp = (backup: Pick<BackupAttempt, "receipt">, pvc: KubePvc): boolean =>
  wasPvcAccepted(pvc) && !isSnapshotAfter(backup, readNotedGeneration(pvc) || FIRST_GENERATION);

/** After a restore by an earlier release, the annotation has no time. */
const wasPvcAccepted = ({ metadata }: KubePvc): boolean =>
  !Number.isNaN(Date.parse(metadata.annotations[PVC_ACCEPTED] ?? ""));

function joinPvc(
  pvc: KubePvc,
  volume: PersistentVolume,
  attempts: BackupAttempt[],
  now: number,
): BoundPvc {
  const isPast = (one: { time: string }): boolean => !isBackupFromFuture(one.time, now);
  const snapshots = attempts.flatMap(({ snapshot }) => snapshot ?? []);
  const history = dividePvcHistory(snapshots, volume);
  const newest = history.own.findLast((one) => isPast(one) && !isSnapshotIncomplete(one))?.time;
  return { title: pvcTitle(pvc.metadata), pvc, volume, attempts, history, newest };
}

/** A second writer, and the first of the other faults. The later ones can follow from it. */
function judgePvc(bound: BoundPvc, facts: BackupFacts, now: number): JudgedFault[] {
  const { title, pvc } = bound;
  if (pvc.spec.volumeMode === "Block") return [{ kind: "block", claim: title }];
  const writer = findSecondWriter(bound);
  const fault = findReplacedVolume(bound, facts) ?? findFailedAttempt(bound, now);
  const faults = [writer, fault].filter((one) => one !== undefined);
  const isLate = fault === undefined && isOverdue(bound, facts.settings, now);
  return isLate ? [...faults, { kind: "overdue", claim: title }] : faults;
}

function isOverdue({ volume, newest }: BoundPvc, settings: InstalledBackups, now: number) {
  const lacksSince = Math.max(
    volumeDataSince(volume),
    Date.parse(settings.created),
    newest === undefined ? 0 : Date.parse(newest),
  );
  return now > (nextScheduledRun(settings.pvcSchedule, lacksSince) ?? 0) + BACKUP_GRACE_MS;
}

/** `pvc accept` declines all that the other cluster has written until then. */
function findSecondWriter(bound: BoundPvc): JudgedFault | undefined {
  const { title, pvc, volume, attempts, newest } = bound;
  // A failed attempt has no snapshot, but also shows that the other cluster runs.
  const tries = attempts.map((one) => one.snapshot ?? { ...one, id: "", storedAs: pvc.metadata });
  const { foreign } = dividePvcHistory(tries, volume);
  const last = foreign.at(-1);
  const saved = foreign.filter(({ id }) => id !== "");
  const best = saved.findLast((one) => !isSnapshotIncomplete(one)) ?? saved.at(-1);
  const other = best && { snapshot: best.id, time: best.time };
  return last && { kind: "writer", claim: title, time: last.time, newest, other };
}

function findReplacedVolume(
  { title, pvc, history }: BoundPvc,
  { settings, volumes }: BackupFacts,
): JudgedFault | undefined {
  const lost = findUnrestoredSnapshot(history.unrestored);
  if (lost === undefined || isGivenUp(lost, pvc) || title === settings.giteaClaim) return undefined;
  const released = volumes
    .filter((one) => isVolumeReleased(one) && pvcTitle(one.spec.claimRef) === title)
    .map(({ metadata }) => metadata.name)
    .find((name) => name === (lost.receipt?.volume ?? name));
  return { kind: "replaced", claim: title, time: lost.time, released };
}

/** An attempt without a receipt may still run. If it was killed, the backup becomes overdue. */
function findFailedAttempt(
  { title, volume, attempts }: BoundPvc,
  now: number,
): JudgedFault | undefined {
  const { name } = volume.metadata;
  const last = attempts
    .filter(({ time }) => !isBackupFromFuture(time, now))
    .findLast(({ receipt }) => receipt && (receipt.volume ?? name) === name);
  if (last?.receipt === undefined) return undefined;
  const { result, fault, cause } = last.receipt;
  if (result === "complete") return undefined;
  return { kind: "attempt", claim: title, result, fault, cause };
}

type ClusterSchedule = Exclude<BackupSettings["clusterSchedule"], "none">;

const HOUR_MS = DAY_MS / 24;
/** The pause of each schedule, with time for a late or slow run. */
const MAX_AGE_MS = { hourly: 3 * HOUR_MS, daily: 30 * HOUR_MS, weekly: 174 * HOUR_MS };

/** Whether a cluster that has had no backup since then lacks one. */
export const isClusterBackupDue = (
  schedule: ClusterSchedule,
  since: number,
  now: number,
): boolean => now - since > MAX_AGE_MS[schedule];

/** `newest`: the time of its last backup in the bucket. `failure`: of the last upload, if any. */
export function judgeClusterBackup(
  { clusterSchedule, created }: Pick<InstalledBackups, "clusterSchedule" | "created">,
  { newest, failure }: { newest: string | undefined; failure: string | undefined },
  now: number,
): JudgedFault[] {
  if (clusterSchedule === "none") return [];
  if (failure) return [{ kind: "cluster", cause: failure }];
  if (!isClusterBackupDue(clusterSchedule, Date.parse(newest ?? created), now)) return [];
  const cause = newest ? `the newest one is of ${formatSnapshotTime(newest)}` : "it has none";
  return [{ kind: "cluster", cause }];
}
