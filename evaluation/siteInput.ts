/** The directory that overrides the flake's input `site`. */
import { lstatSync, lutimesSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readIfPossible } from "../base/files";
import { encodePath } from "../site/flakePath";
import { entryAt, fileWith, pathsBelow, writeTree } from "./tree";
import type { Tree } from "./tree";

/** A flake can read the newest time of the files as `lastModified`, so it is always the same. */
const MODIFIED_SECONDS = 1;

/** Writes the directory for the user's own commands. Returns its content with these files. */
export function writeSite(directory: string, files: Record<string, string>): Tree {
  mkdirSync(directory, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    if (readIfPossible(join(directory, name)) === text) continue;
    // Beside the directory, since Nix hashes everything in it.
    const unfinished = `${directory}.${process.pid}`;
    writeFileSync(unfinished, text);
    renameSync(unfinished, join(directory, name));
  }
  const site = new Map(pathsBelow(directory).map((path) => [path, entryAt(join(directory, path))]));
  for (const [name, text] of Object.entries(files)) site.set(name, fileWith(text));
  resetTimes(directory, site);
  return site;
}

/** The reference of a copy for one pass, because another run may write the shared directory. */
export function privateSite(directory: string, site: Tree): string {
  writeTree(directory, site);
  resetTimes(directory, site);
  return `path:${encodePath(directory)}`;
}

function resetTimes(directory: string, site: Tree): void {
  for (const path of [".", ...site.keys()].map((one) => join(directory, one))) {
    if (lstatSync(path).mtimeMs === MODIFIED_SECONDS * 1000) continue;
    lutimesSync(path, MODIFIED_SECONDS, MODIFIED_SECONDS);
  }
}
