/** Fills a new volume with the files of a snapshot. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { ProviderError } from "../../base/errors";
import { runProgram } from "../../base/process";
import type { Finished } from "../../base/process";
import type { AgentRequest, RestoreLosses } from "../clients/agent";
import { RESTIC_EXIT } from "../clients/restic";
import { getPersistentVolume, getPvc, localVolumePath, pvcTitle } from "../../clients/kube/volumes";
import { RESTORING_PVC } from "../contract/pvcBackups";
import { fromJson } from "../../contract/json";
import { explainFillFailure, runResticRestore, syncVolume, withRoomForFill } from "./filling";
import type { FillJob, Filler } from "./filling";
import { withWorkerLock } from "./lock";
import { fromResticItem, parseStamp, pathBelow, toResticName, walkFiles } from "./moment/walk";
import { awaitVolumeDirectory } from "./volumes";
import type { Worker } from "./worker";

const MAX_LISTED_LOSSES = 1000;

type RestoreRequest = Extract<AgentRequest, { task: "restore" }>;

/** It deletes what the snapshot lacks, so it takes only the interim PVC of a restore. */
export async function restoreSnapshot(
  worker: Worker,
  request: RestoreRequest,
): Promise<RestoreLosses> {
  const pvc = await getPvc(worker.objects, request.into);
  const title = pvc?.metadata.annotations[RESTORING_PVC];
  const volume = pvc && (await getPersistentVolume(worker.objects, pvc.spec.volumeName));
  if (title === undefined || volume === undefined) {
    throw new ProviderError("foreign", `no restore has made the PVC ${pvcTitle(request.into)}`);
  }
  const directory = await awaitVolumeDirectory(worker, volume);
  const isShared = localVolumePath(volume) !== undefined;
  const job = { ...request, files: request.files ?? 0, title, directory, isShared };
  return withWorkerLock(worker, volume.metadata.name, () => fillDirectory(worker, job));
}

/** Returns when the files are on the disk. After the reason `no-room`, the directory is empty. */
export async function fillDirectory(worker: Filler, job: FillJob): Promise<RestoreLosses> {
  // restic keeps what an interrupted restore has written.
  const present = { bytes: 0, inodes: 0 };
  await walkFiles(job.directory, worker.signal, (_, stamp) => {
    present.bytes += parseStamp(stamp).allocatedBytes;
    present.inodes += 1;
  });
  try {
    const losses = await withRoomForFill(worker, job, present, (own) =>
      restoreWhatIsIntact(own, job),
    );
    await syncVolume(worker, job);
    return losses;
  } catch (error) {
    // The other apps need the room at once, and the provisioner needs some to delete the volume.
    if (error instanceof ProviderError && error.reason === "no-room") {
      await runProgram("find", [".", "-xdev", "-mindepth", "1", "-delete"], { cwd: job.directory });
    }
    throw error;
  }
}

async function restoreWhatIsIntact(worker: Filler, job: FillJob): Promise<RestoreLosses> {
  const first = await restorePass(worker, job);
  // The lock only keeps a pruning away. A killed one or a full bucket must not prevent a restore.
  let last = first.code === 0 ? first : await restorePass(worker, job, "--no-lock");
  // A pruning that still runs moves data. The next pass reads the new index.
  if (last.code !== 0 && first.code === RESTIC_EXIT.locked) {
    last = await restorePass(worker, job, "--no-lock");
  }
  const lost = new Map<string, string>();
  // A pass can find more losses, because restic names one hard link at a time.
  while (last.code !== 0) {
    const further = findLostItems(last.stderr, job).filter(([item]) => !lost.has(item));
    if (further.length === 0) throw explainFillFailure(worker, job, last);
    for (const [item, cause] of further) lost.set(item, cause);
    const excludes = await setLostItemsAside(worker, job, [...lost.keys()]);
    last = await restorePass(worker, job, "--no-lock", `--exclude-file=${excludes}`);
  }
  const [cause = ""] = lost.values();
  return { lost: lost.size, items: [...lost.keys()].sort().slice(0, MAX_LISTED_LOSSES), cause };
}

/** A repeated pass downloads only what the volume lacks. */
const restorePass = (worker: Filler, job: FillJob, ...more: string[]): Promise<Finished> =>
  runResticRestore(worker, job, [`${job.snapshot}:/data`, "--target=/data", "--delete", ...more]);

const itemError = z.object({ item: z.string(), error: z.object({ message: z.string() }) });
const LOST_IN_BUCKET = /<(data|tree)\/[0-9a-f]+>|not found in repository/;

/** The paths that the bucket cannot supply, with the causes. An error of the disk is none. */
function findLostItems(stderr: string, { source }: FillJob): [string, string][] {
  const top = `/${source}/`;
  return stderr.split("\n").flatMap((line): [string, string][] => {
    const { item = "", error } = fromJson(itemError, line) ?? {};
    const isLost =
      error !== undefined && item.startsWith(top) && LOST_IN_BUCKET.test(error.message);
    return isLost ? [[item.slice(top.length), error.message]] : [];
  });
}

/** Removes the lost items, because they can have holes. Returns a file that excludes them. */
async function setLostItemsAside(
  { runDirectory, signal }: Filler,
  { directory, source }: FillJob,
  items: readonly string[],
): Promise<string> {
  const names = new Set(items.map(fromResticItem));
  const found: string[] = [];
  await walkFiles(directory, signal, (path) => names.has(toResticName(path)) && found.push(path));
  for (const path of found) rmSync(pathBelow(directory, path), { recursive: true, force: true });
  const file = join(runDirectory, `lost-${process.pid}`);
  writeFileSync(file, items.map((item) => `/${source}/${toExcludePattern(item)}\n`).join(""));
  return file;
}

/** In a file of excludes, restic expands patterns and variables, and trims spaces. */
const toExcludePattern = (path: string): string =>
  path.replace(/[$*?[\\\s\ufffd]/g, (sign) => {
    if (sign === "$") return "$$";
    return sign === "\n" ? "[\t-\r]" : `[\\${sign}]`;
  });
