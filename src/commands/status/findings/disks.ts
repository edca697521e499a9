/** Finds the file systems of hosts that fill up below their sparse images. Pure. */
import { ownCommand } from "../../../contract/commands";
import { formatRoundedSize } from "../../../contract/sizes";
import type { ImageFileSystem } from "../../../observation/data";
import { asFault } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";

const FULL_PERCENT = 85;
/** A large disk is safe at any share, if this much stays free once all its images are full. */
const SPARE_KIB = 5 * 1024 * 1024;

export const findFullHostDisks = ({ disks }: ObservedStack): StackFinding[] =>
  disks.flatMap((disk) => judgeDisk(disk) ?? []);

function judgeDisk({ host, space, unwrittenKiB }: ImageFileSystem): StackFinding | undefined {
  const object = `disk of ${host}`;
  if (space === undefined) {
    const what = `${host}: the free space for its images was not read`;
    return asFault("read", object, what, `For the cause: ${ownCommand(`ssh ${host} df`)}`);
  }
  const { mountPoint, usedKiB, freeKiB } = space;
  // As df counts: the blocks that only root may use are of no use to a VM.
  const percent = freeKiB === 0 ? 100 : Math.floor((100 * usedKiB) / (usedKiB + freeKiB));
  if (percent < FULL_PERCENT || freeKiB >= unwrittenKiB + SPARE_KIB) return undefined;
  return asFault(
    "disk",
    object,
    `${host}: the file system at ${mountPoint} is ${percent}% full\n` +
      `${formatKiB(freeKiB)} are free, and its images can grow by ${formatKiB(unwrittenKiB)}. ` +
      "A VM that cannot write stops.",
    "Free some space there, enlarge it, or move a VM to another host.",
  );
}

const formatKiB = (kib: number): string => formatRoundedSize(Math.floor(kib / 1024));
