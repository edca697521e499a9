/** One run of `restic backup`: for the files of a PVC, or for its receipt. */
import { z } from "zod";
import type { Finished } from "../../base/process";
import { PollAgain, poll } from "../../base/wait";
import type { RetryAttempt } from "../../base/wait";
import { pvcPathInSnapshot, receiptPath, toSnapshotTags } from "../rules/receipts";
import { RESTIC_EXIT } from "../clients/restic";
import type { ResticOptions } from "../clients/restic";
import { resticCause } from "../clients/resticErrors";
import { pvcTitle } from "../../clients/kube/volumes";
import type { PvcName } from "../../clients/kube/volumes";
import { fromJson } from "../../contract/json";
import type { PassRequest, ResticPass } from "./moment/job";
import { fromResticItem } from "./moment/walk";
import { followResticProgress, mountedAs } from "./mounted";
import type { Worker } from "./worker";

/** What all snapshots of one attempt share. */
export interface AttemptSettings {
  pvc: PvcName;
  tags: Record<string, string | undefined>;
  excludes: readonly string[];
  /** The snapshot whose unchanged files restic need not read. */
  parent: string | undefined;
  /** Whether the PVC no longer has the volume, as after a restore. */
  isReplaced: () => Promise<boolean>;
}

/** A snapshot of the former volume that is made later would look like that of a second cluster. */
export class VolumeReplaced extends Error {}

const LOCK_WAIT_MS = 3_600_000;
const LOCK_PAUSE_MS = 10_000;

type PassWorker = Pick<Worker, "restic" | "status" | "signal">;

const message = z.object({
  message_type: z.string(),
  action: z.string().optional(),
  item: z.string().optional(),
  snapshot_id: z.string().optional(),
  total_files_processed: z.number().default(0),
});

/**
 * A pruning locks out all backups. `unlock` removes its lock only when it has expired, which
 * restic's own waiting never notices. Each line of status also finds a command that has ended.
 */
function runBackup(
  { restic, status, signal }: PassWorker,
  { pvc, tags, isReplaced }: AttemptSettings,
  words: readonly string[],
  options: ResticOptions,
): Promise<Finished> {
  const all = ["backup", "--json", `--host=${pvc.namespace}`, ...words];
  all.push(...toSnapshotTags(tags).map((tag) => `--tag=${tag}`));
  const pauseMs = ({ count }: RetryAttempt): number => Math.min((count - 1) * 1000, LOCK_PAUSE_MS);
  const pace = { deadline: Date.now() + LOCK_WAIT_MS, signal, pauseMs, endsInPause: true };
  return poll(pace, async () => {
    if (await isReplaced()) throw new VolumeReplaced("the PVC has another volume now");
    const finished = await restic.until(signal).run(all, options);
    if (finished.code !== RESTIC_EXIT.locked) return finished;
    const holder = resticCause(finished.stderr).replace(/.*already /, "");
    status(`${pvcTitle(pvc)} waits for a lock: the bucket is ${holder}`);
    await restic.until(signal).run(["unlock"]);
    return new PollAgain(restic.failure(finished));
  });
}

/** Throws if restic has made no snapshot. */
export async function saveFiles(
  { restic, status }: Pick<Worker, "restic" | "status">,
  attempt: AttemptSettings,
  { kind, directory, moment, parent = attempt.parent, signal, onSaved }: PassRequest,
): Promise<ResticPass> {
  const top = pvcPathInSnapshot(attempt.pvc.name);
  const doing = `backing up ${pvcTitle(attempt.pvc)}`;
  status(doing);
  const showProgress = followResticProgress(doing, status);
  let summary: z.infer<typeof message> | undefined;
  const onLine = (line: string): void => {
    const found = fromJson(message, line);
    if (found?.message_type === "summary") summary = found;
    else if (found?.message_type === "status") showProgress(line);
    // Since 0.20, restic also names what it excludes, in a message of another type.
    else if (found?.message_type === "verbose_status" && found.item?.startsWith(`${top}/`)) {
      const name = fromResticItem(found.item.slice(top.length + 1));
      onSaved?.(name.replace(/\/$/, ""), found.action !== "unchanged" && !found.item.endsWith("/"));
    }
  };
  const words = [
    top,
    "--verbose=2",
    parent === undefined ? "--force" : `--parent=${parent}`,
    // A view has other inodes than its volume.
    ...(kind === "moment" ? ["--ignore-inode"] : []),
    ...attempt.excludes,
  ];
  const finished = await runBackup(
    { restic, status, signal },
    { ...attempt, tags: { ...attempt.tags, read: kind, moment: moment.toISOString() } },
    words,
    { wrapper: mountedAs(directory, attempt.pvc.name), onLine },
  );
  if (summary?.snapshot_id === undefined) throw restic.failure(finished);
  const error = finished.code === 0 ? undefined : resticCause(finished.stderr);
  return { id: summary.snapshot_id, files: summary.total_files_processed, error };
}

export async function saveReceipt(
  worker: PassWorker,
  attempt: AttemptSettings,
  fields: AttemptSettings["tags"],
): Promise<void> {
  const words = ["--force", "--stdin", `--stdin-filename=${receiptPath(attempt.pvc.name)}`];
  const tagged = { ...attempt, tags: { ...attempt.tags, ...fields } };
  const finished = await runBackup(worker, tagged, words, { input: "The tags have the result.\n" });
  if (finished.code !== 0) throw worker.restic.failure(finished);
}
