/** Cached directories, and the hashes in their names. */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { withLock } from "./lock";

/** A short hash of texts in their order. */
export function hashOf(...texts: string[]): string {
  const hash = createHash("sha256");
  for (const text of texts) hash.update(`${text.length}:${text}`);
  return hash.digest("hex").slice(0, 16);
}

/** A hash of the names and contents of all files below a directory. */
export function hashOfFiles(directory: string): string {
  const names = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
  return hashOf(
    ...names.flatMap((name) => [name.slice(directory.length), readFileSync(name, "utf8")]),
  );
}

/**
 * Makes a directory once, even if several processes need it. `make` works in a temporary place, so
 * an unfinished directory never counts.
 */
export async function makeOnce(
  path: string,
  make: (partial: string) => Promise<void>,
): Promise<string> {
  if (existsSync(path)) return path;
  mkdirSync(dirname(path), { recursive: true });
  await withLock(`${path}.lock`, async () => {
    if (existsSync(path)) return;
    const partial = `${path}.partial`;
    rmSync(partial, { recursive: true, force: true });
    await make(partial);
    renameSync(partial, path);
  });
  return path;
}
