/**
 * Reads what a backup has recorded about itself. Pure.
 *
 * The result of a backup is known only after restic has written its snapshot. To add a tag then,
 * restic must lock out all other backups, and an append-only bucket refuses it. So each attempt
 * ends with a receipt, which is a tiny snapshot. Their host name is the namespace:
 *
 *     /data/db      attempt=5f1c  volume=pvc-1a2b  read=live
 *     /data/db      attempt=5f1c  volume=pvc-1a2b  read=moment
 *     /receipt:db   attempt=5f1c  volume=pvc-1a2b  read=moment  result=complete
 *
 * The receipt says which snapshot is the backup. The other one is a draft.
 *
 * The receipts of K8up's backups have their fields in the path, and the same second as their data:
 *
 *     03:04:05.5  /data/db
 *     03:04:05    /receipt?claim=db&volume=pvc-1a2b&since=TIME&accepted=false&result=complete
 */
import { z } from "zod";
import { getOrCreate } from "../../contract/collections";
import type { PvcName } from "../../clients/kube/volumes";

/** Why an attempt is not complete. */
export const BACKUP_FAULTS = [
  // restic could not read some files.
  "unreadable",
  // The annotation excludes all files.
  "empty",
  // The annotation is not valid, so the backup has ignored it.
  "annotation",
  // Not of one moment: the worker lacks the room to copy the files that have changed.
  "room",
  // Not of one moment: the pause has reached its limit.
  "pause",
  // Not of one moment: something writes that the worker cannot pause.
  "writer",
  // It uses data that the bucket has lost.
  "damaged",
  "error",
] as const;
export type BackupFault = (typeof BACKUP_FAULTS)[number];

const rfc3339 = z.iso.datetime({ offset: true }).optional().catch(undefined);
const count = z.coerce.number().optional().catch(undefined);

const receipt = z.object({
  claim: z.string(),
  /** `incomplete`: it lacks files, or is not of one moment. `failed`: the data has no snapshot. */
  result: z.enum(["complete", "incomplete", "failed"]).catch("incomplete"),
  /** The name of the PersistentVolume. K8up's receipts can lack it, like all further fields. */
  volume: z.string().optional(),
  /** When the PVC was made. It cannot have had another volume since. */
  since: z.string().optional(),
  /** The order of volumes and backups, see generations.ts. A killed attempt has no serial. */
  generation: count,
  serial: count,
  /** Whether the user had restored, reattached or accepted this volume. */
  accepted: z.stringbool().optional(),
  fault: z.enum(BACKUP_FAULTS).optional().catch("error"),
  /** The details of the fault, for people. */
  cause: z.string().optional(),
  /** The PVCs that a worker has paused together share it. */
  attempt: z.string().optional(),
  /** The ID that all PVCs of the namespace share. Earlier releases lack it, and what follows. */
  run: z.string().optional(),
  /** The one time of that run, and how many PVCs it had to back up. */
  runTime: rfc3339,
  runPvcs: count,
  /** When the pause began, or the live pass if nothing has changed. */
  moment: rfc3339,
  /** The worker. */
  node: z.string().optional(),
  /** NAMESPACE/NAME that the volume had before a rename. */
  from: z.string().optional(),
});
export type BackupReceipt = z.infer<typeof receipt>;

export interface ListedSnapshot {
  id: string;
  /** RFC 3339. */
  time: string;
  /** The namespace. */
  hostname: string;
  paths: string[];
  tags?: string[] | null | undefined;
  content?: { files: number; bytes: number } | undefined;
}

const summary = z.object({ total_files_processed: z.number(), total_bytes_processed: z.number() });

/** A snapshot as `restic snapshots --json` lists it, without the fields that nothing reads. */
export const resticSnapshot = z.object({
  id: z.string(),
  time: z.string(),
  hostname: z.string().default(""),
  paths: z.array(z.string()),
  tags: z.array(z.string()).nullish(),
  summary: summary.optional(),
});

const stored = resticSnapshot.transform(({ summary, ...snapshot }) => ({
  ...snapshot,
  content: summary && {
    files: summary.total_files_processed,
    bytes: summary.total_bytes_processed,
  },
}));
export type StoredSnapshot = z.infer<typeof stored>;

export const resticSnapshotList = z.array(stored);

/** Where a snapshot has the files of a PVC. */
export const pvcPathInSnapshot = (pvc: string): string => `/data/${pvc}`;
export const receiptPath = (pvc: string): string => `/receipt:${pvc}`;
const K8UP_RECEIPT = "/receipt?";

export interface PvcSnapshot extends Omit<ListedSnapshot, "hostname" | "paths" | "tags"> {
  /** The PVC whose name restic has for it, as host and path. A rename does not change that. */
  storedAs: PvcName;
  /** Only a backup of K8up can lack it. */
  receipt?: BackupReceipt | undefined;
}

/** One try to back up a PVC. */
export interface BackupAttempt {
  time: string;
  /** Absent if it has failed. */
  snapshot?: PvcSnapshot | undefined;
  /** Absent while it runs, and if it was killed. */
  receipt?: BackupReceipt | undefined;
  /** The snapshots that make it up, with its receipt. */
  ids: string[];
  /** Its other snapshots. Only the next backup needs one, to skip the unchanged files. */
  drafts: string[];
}

type Backup = Pick<BackupAttempt, "time" | "snapshot" | "receipt">;

/** 0 for a backup of an earlier release. */
export const snapshotGeneration = ({ receipt, snapshot }: Omit<Backup, "time">): number =>
  (receipt ?? snapshot?.receipt)?.generation ?? 0;

/** The oldest first. A clock only orders the backups of one generation. */
export const compareBackups = (a: Backup, b: Backup): number =>
  snapshotGeneration(a) - snapshotGeneration(b) || Date.parse(a.time) - Date.parse(b.time);

/** The snapshots and the receipts of each PVC, by NAMESPACE/NAME. Leaves out all others. */
export function groupByPvc(all: readonly StoredSnapshot[]): Map<string, StoredSnapshot[]> {
  const groups = new Map<string, StoredSnapshot[]>();
  for (const one of all) {
    const name = /^\/(?:data\/|receipt:|receipt\?claim=)([\w.-]+)(?:$|&)/.exec(one.paths[0] ?? "");
    if (name) getOrCreate(groups, `${one.hostname}/${name[1] ?? ""}`, () => []).push(one);
  }
  return groups;
}

/** The oldest first. `listed`: snapshots of the PVC's namespace. */
export function listBackupAttempts(
  listed: readonly ListedSnapshot[],
  pvc: string,
): BackupAttempt[] {
  const paths = [pvcPathInSnapshot(pvc), receiptPath(pvc)];
  const tagged = new Map<string, ListedSnapshot[]>();
  const ofK8up = new Map<number, ListedSnapshot[]>();
  for (const one of listed) {
    const isOwn = (path: string): boolean =>
      paths.includes(path) || path.startsWith(`${K8UP_RECEIPT}claim=${pvc}&`);
    if (!one.paths.some(isOwn)) continue;
    const { attempt } = readSnapshotTags(one);
    if (attempt !== undefined) getOrCreate(tagged, attempt, () => []).push(one);
    else getOrCreate(ofK8up, Math.floor(Date.parse(one.time) / 1000), () => []).push(one);
  }
  return [
    ...[...tagged.values()].flatMap((parts) => joinAttempt(parts, pvc)),
    ...[...ofK8up.values()].flatMap((parts) => joinK8upSecond(parts)),
  ].sort(compareBackups);
}

/** restic splits a tag at a comma, so the values are encoded as in a URL. */
export const toSnapshotTags = (fields: Readonly<Record<string, string | undefined>>): string[] =>
  Object.entries(fields).flatMap(([name, value]) =>
    value === undefined ? [] : new URLSearchParams({ [name]: value }).toString(),
  );

export const readSnapshotTags = ({ tags }: ListedSnapshot): Partial<Record<string, string>> =>
  Object.fromEntries(new URLSearchParams((tags ?? []).join("&")));

const isData = ({ paths }: ListedSnapshot): boolean => paths[0]?.startsWith("/data/") === true;

const toPvcSnapshot = (
  { id, time, content, hostname, paths: [path = ""] }: ListedSnapshot,
  found: BackupReceipt | undefined,
): PvcSnapshot => ({
  id,
  time,
  content,
  storedAs: { namespace: hostname, name: path.slice(pvcPathInSnapshot("").length) },
  receipt: found,
});

/** Without a receipt, nothing says that the live files were of one moment. */
function joinAttempt(parts: readonly ListedSnapshot[], claim: string): BackupAttempt[] {
  const written = parts.find((one) => !isData(one));
  const read = written === undefined ? "live" : readSnapshotTags(written)["read"];
  const data = parts
    .filter((one) => isData(one) && readSnapshotTags(one)["read"] === read)
    .sort((a, b) => Date.parse(a.time) - Date.parse(b.time))
    .at(-1);
  const main = written ?? data;
  if (main === undefined) return [];
  const found = receipt.parse({ ...readSnapshotTags(main), claim });
  const ids = [data, written].flatMap((one) => one?.id ?? []);
  return [
    {
      time: (data ?? main).time,
      snapshot: data && toPvcSnapshot(data, found),
      receipt: written && found,
      ids,
      drafts: parts.map(({ id }) => id).filter((id) => !ids.includes(id)),
    },
  ];
}

/** One second can have the attempts of two clusters. */
function joinK8upSecond(parts: readonly ListedSnapshot[]): BackupAttempt[] {
  const written = parts.filter((one) => !isData(one));
  const receipts = written.map(parseK8upReceipt);
  const ids = written.map(({ id }) => id);
  const merged = mergeReceipts(receipts);
  const ofData = parts.filter(isData).map((one) => ({
    time: one.time,
    snapshot: toPvcSnapshot(one, merged),
    receipt: merged,
    ids: [one.id, ...ids],
    drafts: [],
  }));
  const withoutData = written
    .map((one) => ({ time: one.time, receipt: parseK8upReceipt(one), ids: [one.id], drafts: [] }))
    .filter(({ receipt: { result } }) => ofData.length === 0 || result === "failed");
  return [...ofData, ...withoutData];
}

/** Of two backups in one second, the worse one counts. If their volumes differ, neither does. */
function mergeReceipts(ofSecond: readonly BackupReceipt[]): BackupReceipt | undefined {
  // An attempt that has failed or was refused has made no snapshot.
  const withData = ofSecond.filter(({ result }) => result !== "failed");
  const candidates = withData.length > 0 ? withData : ofSecond;
  const found = candidates.findLast(({ result }) => result !== "complete") ?? candidates[0];
  if (found === undefined || withData.every(({ volume }) => volume === found.volume)) return found;
  return { claim: found.claim, result: found.result, volume: "one of two" };
}

function parseK8upReceipt({ paths: [path = ""] }: ListedSnapshot): BackupReceipt {
  return receipt.parse(Object.fromEntries(new URLSearchParams(path.slice(K8UP_RECEIPT.length))));
}

export const isSnapshotIncomplete = ({ receipt }: PvcSnapshot): boolean =>
  receipt !== undefined && receipt.result !== "complete";
