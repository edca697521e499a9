/** Lets restic write into a volume, within its room: for a restore, or to put a file back. */
import { once } from "node:events";
import { z } from "zod";
import { ProviderError } from "../../base/errors";
import { runProgram } from "../../base/process";
import type { Finished } from "../../base/process";
import { resticCause } from "../clients/resticErrors";
import { fromJson } from "../../contract/json";
import { plural } from "../../contract/plural";
import { formatBytes } from "../../contract/sizes";
import { followResticProgress, mountedAs, nameSquashedRoot } from "./mounted";
import { RESERVED_SHARE, spareBytes, spareInodes, whileRoomLasts } from "./room";
import type { Worker } from "./worker";

export type Filler = Pick<Worker, "restic" | "node" | "runDirectory" | "signal" | "status">;

export interface FillJob {
  snapshot: string;
  /** The name that the PVC has in the snapshot. */
  source: string;
  /** NAMESPACE/NAME of the PVC that gets the files. */
  title: string;
  /** That of the volume. */
  directory: string;
  /** Whether other apps use the same file system. */
  isShared: boolean;
  /** The sum of the files' lengths, and their number. */
  bytes: number;
  files: number;
}

/** Whether the disk or a quota is full. */
const IS_FULL = /no space left on device|disk quota exceeded/i;

/**
 * Runs `restic restore`, which compares each part with its checksum before it writes it. So
 * `--verify` would add nothing: it reads the same bytes back from the page cache.
 */
export async function runResticRestore(
  { restic, status }: Filler,
  { directory, source, title }: FillJob,
  words: readonly string[],
): Promise<Finished> {
  const { child, finished } = restic.start(["restore", "--json", "--sparse", ...words], {
    wrapper: mountedAs(directory, source),
    onLine: followResticProgress(`restoring ${title}`, status),
  });
  try {
    return await finished;
  } finally {
    // The caller removes the files after a cancellation, so restic must not write any more.
    if (child.exitCode === null && child.signalCode === null) await once(child, "close");
  }
}

export function explainFillFailure(
  { restic }: Filler,
  { directory, title }: FillJob,
  finished: Finished,
): ProviderError {
  if (IS_FULL.test(finished.stderr)) {
    return new ProviderError("no-room", `the backup does not fit into the volume of ${title}`);
  }
  const cause = resticCause(finished.stderr);
  const named = nameSquashedRoot(directory, cause);
  if (named === cause) return restic.failure(finished);
  return new ProviderError("operation", named, "Correct the export, and repeat the command.");
}

/** Returns when the disk has what was written to the volume. */
export async function syncVolume({ signal }: Filler, job: FillJob): Promise<void> {
  const { code, stderr } = await runProgram("sync", ["-f", job.directory], { signal });
  if (code === 0) return;
  const what = `the disk has not stored the files of ${job.title}: ${stderr.trim()}`;
  throw new ProviderError(IS_FULL.test(stderr) ? "no-room" : "operation", what);
}

/**
 * Runs the work that writes the files. Throws the reason `no-room`, before the work if that is
 * certain. `present`: what the volume has of them already.
 *
 * The length of a file does not tell its blocks: a tiny one takes a whole block, and a sparse one
 * almost none. So in doubt, the work begins, and fails when it reaches the reserve of the disk.
 */
export async function withRoomForFill<T>(
  worker: Filler,
  job: FillJob,
  present: { bytes: number; inodes: number },
  work: (worker: Filler) => Promise<T>,
): Promise<T> {
  const { directory, isShared, bytes, files } = job;
  const reserve = isShared ? RESERVED_SHARE : 0;
  const room = spareBytes(directory, reserve) + present.bytes;
  const inodes = spareInodes(directory, reserve) + present.inodes;
  const place = isShared ? `${worker.node} can spare` : "its volume has room for";
  const refuse = (has: string, offer: string): ProviderError =>
    new ProviderError("no-room", `the backup for ${job.title} has ${has}, but ${place} ${offer}`);
  if (files > inodes) throw refuse(plural(files, "file"), `only ${plural(inodes, "inode")}`);
  if (bytes > room && (await measureDistinctBytes(worker, job)) > room) {
    throw refuse(formatBytes(bytes), `only ${formatBytes(room)}`);
  }
  if (!isShared) return work(worker);

  const watched = (isFull: AbortSignal): Promise<T> =>
    work({ ...worker, restic: worker.restic.until(isFull) }).finally(() => {
      const lacksInodes = spareInodes(directory) === 0;
      if (!isFull.aborted && !lacksInodes && spareBytes(directory) > 0) return;
      const has = `${formatBytes(bytes)} in ${plural(files, "file")}`;
      throw refuse(has, `too few ${lacksInodes ? "inodes" : "blocks"} for them`);
    });
  return whileRoomLasts(directory, watched);
}

const stats = z.object({ total_size: z.number(), total_uncompressed_size: z.number().default(0) });

/** The least that a snapshot needs: restic stores the holes of all files only once. */
async function measureDistinctBytes({ restic }: Filler, job: FillJob): Promise<number> {
  const words = ["stats", "--json", "--no-lock", "--mode=raw-data", job.snapshot];
  const found = fromJson(stats, (await restic.run(words)).stdout);
  return Math.max(found?.total_size ?? 0, found?.total_uncompressed_size ?? 0);
}
