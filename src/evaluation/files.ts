/** Listings and digests by which the cache notices changed files, and temporary directories. */
import { lstatSync, mkdtempSync, readFileSync, readdirSync, readlinkSync } from "node:fs";
import { realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sha256 } from "../base/hash";
import { unlessThrown } from "../contract/errors";

/** The SHA-256 of a value's JSON, for keys and comparisons. */
export const hashJson = (value: unknown): string => sha256(JSON.stringify(value));

/** What is at a path, without following a link at its end. */
export function fileTypeAt(path: string): "directory" | "link" | "file" | "missing" {
  const status = unlessThrown(() => lstatSync(path));
  if (status === undefined) return "missing";
  return status.isDirectory() ? "directory" : status.isSymbolicLink() ? "link" : "file";
}

/** The relative paths of everything below a directory, sorted. None for anything else. */
export function listPathsBelow(root: string, directory = ""): string[] {
  if (fileTypeAt(join(root, directory)) !== "directory") return [];
  return readdirSync(join(root, directory))
    .sort()
    .map((name) => join(directory, name))
    .flatMap((path) => [path, ...listPathsBelow(root, path)]);
}

/** A digest of a file's bytes and executable bit, a link's target, or a directory's listing. */
export function digestPath(path: string): string {
  switch (fileTypeAt(path)) {
    case "missing":
      // Node cannot find a name that is not UTF-8. Its path in the store changes with any file.
      return path.includes("\uFFFD") ? path : "missing";
    case "link":
      return `link ${readlinkSync(path)}`;
    case "file":
      return `file ${lstatSync(path).mode & 0o100} ${sha256(readFileSync(path))}`;
    case "directory": {
      const names = readdirSync(path).sort();
      return hashJson(names.map((name) => [name, fileTypeAt(join(path, name))]));
    }
  }
}

export const digestFileTree = (root: string): string =>
  hashJson(["", ...listPathsBelow(root)].map((path) => digestPath(join(root, path))));

/**
 * Calls `use` with a temporary directory, and removes it afterwards. Its path has no symbolic link,
 * because Nix refuses those.
 */
export async function withTempDirectory<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-pass-")));
  try {
    return await use(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
