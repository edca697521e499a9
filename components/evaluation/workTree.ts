/** Nix reads a repository with uncommitted changes again in each process, and checks no hash. */
import { lstatSync, readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Identity } from "./identity";

/**
 * Starts to watch the tree. The result tells whether it has had the content of `identity` since
 * then. The times of the files reveal an edit that was undone. Undefined if it cannot change.
 */
export function watchTree(
  identity: Identity | undefined,
  identifyAgain: () => Promise<Identity | undefined>,
): (() => Promise<boolean>) | undefined {
  if (identity?.workTree === undefined) return undefined;
  const before = changeTimes(identity.source, identity.workTree);
  return async () =>
    before !== undefined &&
    isDeepStrictEqual((await identifyAgain())?.locked, identity.locked) &&
    isDeepStrictEqual(changeTimes(identity.source, identity.workTree ?? ""), before);
}

/** Of the files that Nix has copied to `source`. Undefined if one is gone. */
function changeTimes(source: string | undefined, workTree: string): bigint[] | undefined {
  if (source === undefined) return undefined;
  try {
    return readdirSync(source, { recursive: true, withFileTypes: true })
      .filter((entry) => !entry.isDirectory())
      .map(({ parentPath, name }) => join(workTree, relative(source, parentPath), name))
      .map((file) => lstatSync(file, { bigint: true }).ctimeNs);
  } catch {
    return undefined;
  }
}
