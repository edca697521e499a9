/** Lists the files of a backup, and fetches one file or directory, with restic on this machine. */
import { createWriteStream } from "node:fs";
import { posix } from "node:path";
import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { z } from "zod";
import { pvcPathInSnapshot } from "../../rules/receipts";
import type { PvcSnapshot } from "../../rules/receipts";
import type { Restic } from "../../clients/restic";
import { fromJson } from "../../../contract/json";
import { unpackArchiveInto, writeWholeOutput } from "./output";

export interface BackupFile {
  /** In the PVC. Empty for its top directory. */
  path: string;
  type: string;
  bytes: number;
  modified: string;
}

const node = z.object({
  path: z.string(),
  type: z.string(),
  size: z.number().default(0),
  mtime: z.string(),
});

/** The path itself, and what it contains. */
export async function listBackupFiles(
  restic: Restic,
  { id, storedAs }: PvcSnapshot,
  path: string,
  isRecursive: boolean,
): Promise<BackupFile[]> {
  const top = pvcPathInSnapshot(storedAs.name);
  const wanted = posix.join(top, path);
  const files: BackupFile[] = [];
  const onLine = (line: string): void => {
    const found = fromJson(node, line);
    if (found === undefined || !`${found.path}/`.startsWith(`${wanted}/`)) return;
    const { type, size: bytes, mtime: modified } = found;
    files.push({ path: found.path.slice(top.length + 1), type, bytes, modified });
  };
  const words = ["ls", "--json", "--no-lock", `--recursive=${String(isRecursive)}`];
  await restic.require([...words, id, wanted], { onLine });
  return files;
}

/** Only its user can read the output. */
export function fetchBackupFile(
  restic: Restic,
  { id, storedAs }: PvcSnapshot,
  { path, type }: BackupFile,
  output: string,
): Promise<void> {
  const wanted = posix.join(pvcPathInSnapshot(storedAs.name), path);
  return writeWholeOutput(output, (part) =>
    type === "dir"
      ? // The paths in the archive begin below the directory that follows the ID.
        unpackArchiveInto(part, (input) => dump(restic, [`${id}:${wanted}`, "/"], input))
      : dump(restic, [id, wanted], createWriteStream(part, { mode: 0o600 })),
  );
}

async function dump(restic: Restic, words: readonly string[], output: Writable): Promise<void> {
  const { child, finished } = restic.start(["dump", "--no-lock", "--quiet", ...words], {}, true);
  const [ended] = await Promise.all([finished, pipeline(child.stdout ?? [], output)]);
  if (ended.code !== 0) throw restic.failure(ended);
}
