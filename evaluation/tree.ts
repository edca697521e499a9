/** Trees of files in memory, and temporary directories for them. */
import { lstatSync, mkdirSync, mkdtempSync, readFileSync, readdirSync } from "node:fs";
import { realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, posix } from "node:path";
import { sha256 } from "../base/hash";

export interface Entry {
  /** A trap is a symbolic link to itself: code sees its name, and fails if it reads it. */
  kind: "file" | "executable" | "directory" | "trap";
  /** Of a directory: the names in it. */
  content: Buffer;
}

/** By the path below the root. */
export type Tree = Map<string, Entry>;

export const fileWith = (text: string): Entry => ({ kind: "file", content: Buffer.from(text) });

export const digestOf = ({ kind, content }: Entry): string => `${kind} ${sha256(content)}`;

export function entryAt(path: string): Entry {
  const status = lstatSync(path);
  if (status.isDirectory()) {
    return { kind: "directory", content: Buffer.from(readdirSync(path).sort().join("/")) };
  }
  return { kind: (status.mode & 0o100) === 0 ? "file" : "executable", content: readFileSync(path) };
}

/** Undefined if nothing is there. Does not follow a link at the end. */
export function kindAt(root: string, path: string): "directory" | "link" | "file" | undefined {
  try {
    const status = lstatSync(join(root, path));
    return status.isDirectory() ? "directory" : status.isSymbolicLink() ? "link" : "file";
  } catch (error) {
    if (/\b(ENOENT|ENOTDIR):/.test(String(error))) return undefined;
    throw error;
  }
}

/** The paths in a directory. None for anything else. */
export function pathsIn(root: string, directory: string): string[] {
  if (kindAt(root, directory) !== "directory") return [];
  return readdirSync(join(root, directory))
    .sort()
    .map((name) => posix.join(directory, name));
}

export const pathsBelow = (root: string, directory = "."): string[] =>
  pathsIn(root, directory).flatMap((path) => [path, ...pathsBelow(root, path)]);

/** Up to the root, which is ".". */
export function ancestorsOf(path: string): string[] {
  const parent = posix.dirname(path);
  return parent === "." ? [parent] : [parent, ...ancestorsOf(parent)];
}

export function writeTree(root: string, tree: Tree): void {
  for (const [path, { kind, content }] of tree) {
    const file = join(root, path);
    mkdirSync(kind === "directory" ? file : dirname(file), { recursive: true });
    if (kind === "trap") symlinkSync(basename(file), file);
    else if (kind !== "directory") {
      writeFileSync(file, content, { mode: kind === "file" ? 0o600 : 0o700 });
    }
  }
}

/** Nix refuses a path with a symbolic link in it, as TMPDIR of macOS is. */
export async function withScratch<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-pass-")));
  try {
    return await use(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
