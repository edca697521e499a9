/** Writes a file at a path that the user has named, without losing what the user has there. */
import { randomUUID } from "node:crypto";
import { closeSync, openSync, readSync, renameSync, statSync } from "node:fs";
import { unlessThrown } from "../../contract/errors";
import type { Terminal } from "./terminal";

/** A whole kubeconfig of ours fits. */
const HEAD_BYTES = 64 * 1024;

/** A new name beside the path, for a file that is not complete yet. */
export const tempPathBeside = (path: string): string => `${path}.${randomUUID()}`;

/**
 * Frees the path for a new file, unless it has none or one of ours, which the caller may replace.
 * Any other file is renamed, also one that cannot be read, and its new path is returned. `isOurs`
 * gets the start of the file.
 */
export function moveFileAside(
  terminal: Pick<Terminal, "note">,
  path: string,
  isOurs: (head: string) => boolean,
): string | undefined {
  const status = statSync(path, { throwIfNoEntry: false });
  if (status === undefined) return undefined;
  if (!status.isFile()) throw new Error(`${path} is not a regular file`);
  if (status.size === 0 || isFileWrittenByUs(path, isOurs)) return undefined;
  const kept = `${path}.kept-${randomUUID().slice(0, 8)}`;
  renameSync(path, kept);
  terminal.note(`warning: ${path} had content of your own. That file is now ${kept}`);
  return kept;
}

/** Whether the path is a regular file that can be read, and that `isOurs` recognizes. */
export function isFileWrittenByUs(path: string, isOurs: (head: string) => boolean): boolean {
  return unlessThrown(() => statSync(path).isFile() && isOurs(headOf(path))) ?? false;
}

function headOf(path: string): string {
  const descriptor = openSync(path, "r");
  try {
    const bytes = Buffer.alloc(HEAD_BYTES);
    return bytes.toString("utf8", 0, readSync(descriptor, bytes));
  } finally {
    closeSync(descriptor);
  }
}
