/** Keeps backups and restores from filling a worker's disk. */
import { statfsSync } from "node:fs";

/** With a smaller share free, a kubelet evicts pods: its default for `imagefs.available`. */
export const RESERVED_SHARE = 0.15;
const SHARE_AFTER_COPY = 0.2;
const WATCH_MS = 250;

/** What can be written to the file system of this path, so that this share of it stays free. */
export function spareBytes(path: string, share = RESERVED_SHARE): number {
  const { bavail, blocks, bsize } = statfsSync(path);
  return Math.max(0, bavail - blocks * share) * bsize;
}

/** The same for the number of new files. Ceph, btrfs and some NFS servers state no limit. */
export function spareInodes(path: string, share = RESERVED_SHARE): number {
  const { ffree, files } = statfsSync(path);
  return files === 0 || ffree < 0 ? Infinity : Math.max(0, Math.floor(ffree - files * share));
}

/** What a copy may take, so that the apps can still write. A nearly full disk gives it half. */
export const bytesForCopy = (path: string): number =>
  Math.max(spareBytes(path, SHARE_AFTER_COPY), spareBytes(path) / 2);

/** Runs work whose signal aborts as soon as the condition holds. */
async function workUntil<T>(
  isOver: () => boolean,
  work: (over: AbortSignal) => Promise<T>,
): Promise<T> {
  const over = new AbortController();
  const timer = setInterval(() => {
    if (isOver()) over.abort();
  }, WATCH_MS);
  try {
    return await work(over.signal);
  } finally {
    clearInterval(timer);
  }
}

/** Runs work that takes room. The apps write meanwhile, so its signal aborts at the reserve. */
export const whileRoomLasts = <T>(
  path: string,
  work: (isFull: AbortSignal) => Promise<T>,
): Promise<T> => workUntil(() => spareBytes(path) === 0 || spareInodes(path) === 0, work);
