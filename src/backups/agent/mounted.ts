/** Runs restic on the files of one volume, which it sees at the path that the snapshots have. */
import { statfsSync } from "node:fs";
import { z } from "zod";
import { pvcPathInSnapshot } from "../rules/receipts";
import { unlessThrown } from "../../contract/errors";
import { fromJson } from "../../contract/json";
import { formatBytes } from "../../contract/sizes";

/**
 * The mounts are private to restic. An app could replace a directory by a link while restic reads
 * it, so the mount follows no links.
 */
const MOUNT = `set -e
exec 9<"$1"
mkdir -p /data
mount -t tmpfs tmpfs /data
mkdir "$2"
mount --no-canonicalize --bind -o nosymfollow /proc/self/fd/9 "$2"
shift 2
exec "$@" 9<&-`;

/** The start of a command that sees `directory` at the path of this PVC. */
export function mountedAs(directory: string, pvc: string): string[] {
  const script = ["sh", "-c", MOUNT, "sh", directory, pvcPathInSnapshot(pvc)];
  return ["unshare", "--mount", "--propagation=slave", ...script];
}

const NFS_MAGIC = 0x6969;

/** Adds the likely reason to an error of root on NFS. Any other error stays as it is. */
export function nameSquashedRoot(directory: string, error: string): string {
  const isDenied = /permission denied|operation not permitted/i.test(error);
  if (!isDenied || unlessThrown(() => statfsSync(directory).type) !== NFS_MAGIC) return error;
  return `its NFS export seems to squash root, but backups need no_root_squash: ${error}`;
}

const progress = z.object({
  message_type: z.literal("status"),
  total_bytes: z.number().default(0),
  bytes_done: z.number().optional(),
  bytes_restored: z.number().default(0),
  bytes_skipped: z.number().default(0),
});

/** Takes the lines of `restic --json`, and reports the progress ever less often. */
export function followResticProgress(
  doing: string,
  status: (text: string) => void,
): (line: string) => void {
  const began = Date.now();
  let next = began + 2000;
  return (line) => {
    const now = Date.now();
    const found = now < next ? undefined : fromJson(progress, line);
    if (found === undefined) return;
    next = now + Math.min(Math.max(2000, (now - began) / 10), 60_000);
    const done = found.bytes_done ?? found.bytes_restored + found.bytes_skipped;
    status(`${doing}: ${formatBytes(done)} of ${formatBytes(found.total_bytes)}`);
  };
}
