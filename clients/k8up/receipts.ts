/**
 * Reads what a backup has recorded about itself. Pure.
 *
 * A snapshot of K8up names only its claim. So templates/claim-backups/restic-wrapper.sh writes a
 * receipt after it, which is a snapshot of the same second:
 *
 *     03:04:05.5  /data/db
 *     03:04:05    /receipt?claim=db&volume=pvc-1a2b&since=TIME&accepted=false&result=complete
 *
 * The fields are in the path, because K8up copies paths into the cluster, but no tags. A tag could
 * not say `complete` either: to add one afterwards, restic must lock out all other backups.
 */
import { z } from "zod";
import { getOrCreate } from "../../contract/collections";
import { claimPathInSnapshot } from "./objects";

const PREFIX = "/receipt?";

const receipt = z.object({
  claim: z.string(),
  /** `incomplete`: some files were unreadable. `failed`: there is no snapshot of the data. */
  result: z.enum(["complete", "incomplete", "failed"]).catch("incomplete"),
  /** The name of the PersistentVolume. Absent, like the next three, if the pod could not ask. */
  volume: z.string().optional(),
  /** When the claim was made. It cannot have had another volume since. */
  since: z.string().optional(),
  /** When the user had last run `pvc accept` for the claim. Older wrappers do not record it. */
  chosen: z.string().optional(),
  /** Whether the user had restored, reattached or accepted this volume. */
  accepted: z.stringbool().optional(),
});
export type BackupReceipt = z.infer<typeof receipt>;

/** A snapshot as restic or K8up lists it. */
export interface ListedSnapshot {
  id: string;
  /** RFC 3339. */
  time: string;
  paths: string[];
  /** Only the repository has it. */
  content?: { files: number; bytes: number } | undefined;
}

const summary = z.object({ total_files_processed: z.number(), total_bytes_processed: z.number() });
const stored = z
  .object({
    id: z.string(),
    time: z.string(),
    hostname: z.string().default(""),
    paths: z.array(z.string()),
    tags: z.array(z.string()).nullish(),
    summary: summary.optional(),
  })
  .transform(({ summary, ...snapshot }) => ({
    ...snapshot,
    content: summary && {
      files: summary.total_files_processed,
      bytes: summary.total_bytes_processed,
    },
  }));
export type StoredSnapshot = z.infer<typeof stored>;

/** The output of `restic snapshots --json`. */
export const resticSnapshotList = z.array(stored);

export interface ClaimSnapshot extends Omit<ListedSnapshot, "paths"> {
  /** Absent for a backup without the wrapper, and for one that was killed at its very end. */
  receipt?: BackupReceipt | undefined;
}

export interface ClaimRecords {
  snapshots: ClaimSnapshot[];
  /** The receipt of the last attempt, if that has one. */
  lastReceipt: BackupReceipt | undefined;
}

/** `listed`: snapshots of the claim's namespace. `volume`: the one whose last attempt is wanted. */
export function readClaimRecords(
  listed: readonly ListedSnapshot[],
  claim: string,
  volume?: string,
): ClaimRecords {
  const receipts = new Map<number, BackupReceipt[]>();
  for (const one of listed) {
    const found = parseReceipt(one, claim);
    if (found) getOrCreate(receipts, toSeconds(one), () => []).push(found);
  }
  const isOfVolume = (one: BackupReceipt): boolean => (one.volume ?? volume) === volume;
  const ofData = listed.filter(({ paths }) => paths.includes(claimPathInSnapshot(claim)));
  const attempts = [...receipts.keys(), ...ofData.map(toSeconds)].filter(
    (second) => receipts.get(second)?.some(isOfVolume) ?? true,
  );
  return {
    snapshots: ofData.map((one) => ({
      ...one,
      receipt: mergeReceipts(receipts.get(toSeconds(one)) ?? []),
    })),
    lastReceipt: worstReceipt(receipts.get(Math.max(...attempts))?.filter(isOfVolume) ?? []),
  };
}

/** Of two backups in one second, the worse one counts. */
const worstReceipt = (all: readonly BackupReceipt[]): BackupReceipt | undefined =>
  all.findLast(({ result }) => result !== "complete") ?? all[0];

/** Two clusters with one schedule can begin in the same second. Neither backup then counts. */
function mergeReceipts(ofSecond: readonly BackupReceipt[]): BackupReceipt | undefined {
  // An attempt that has failed or was refused has made no snapshot.
  const withData = ofSecond.filter(({ result }) => result !== "failed");
  const found = worstReceipt(withData.length > 0 ? withData : ofSecond);
  if (found === undefined || withData.every(({ volume }) => volume === found.volume)) return found;
  return { claim: found.claim, result: found.result, volume: "one of two" };
}

function parseReceipt({ paths }: ListedSnapshot, claim: string): BackupReceipt | undefined {
  const fields = paths.find((path) => path.startsWith(`${PREFIX}claim=${claim}&`));
  if (fields === undefined) return undefined;
  return receipt.parse(Object.fromEntries(new URLSearchParams(fields.slice(PREFIX.length))));
}

const toSeconds = ({ time }: ListedSnapshot): number => Math.floor(Date.parse(time) / 1000);

export const isSnapshotIncomplete = ({ receipt }: ClaimSnapshot): boolean =>
  receipt !== undefined && receipt.result !== "complete";
