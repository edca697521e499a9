/**
 * Finds links in a project that lead to large directory trees. Pulumi's language host searches the
 * whole project for plugins, and follows links. A `result` of Nix, or the links of nix-direnv to
 * the inputs of a flake, can add seconds to each pass.
 */
import { readdirSync, realpathSync } from "node:fs";
import type { Dirent } from "node:fs";
import { join, relative } from "node:path";
import { unlessThrown } from "../../src/contract/errors";

export interface SymlinkedTree {
  /** Relative to the project. */
  link: string;
  target: string;
}

/** These belong in a project, no matter how large they are. */
const EXPECTED = new Set(["node_modules", ".git"]);
/** How deep the search goes. */
const DEPTH = 4;
/** A tree with more entries than this is big. The host reads about 100,000 in a second. */
const BIG_TREE = 5_000;
/** How many entries of the project itself the search reads. */
const LIMIT = 5_000;

export function findLargeLinkedTrees(project: string, bigTree = BIG_TREE): SymlinkedTree[] {
  const root = realpathSync(project);
  const outside = linksIn(root).filter(({ target }) => relative(root, target).startsWith(".."));
  return outside
    .filter(({ target }) => entriesIn(target, bigTree) > bigTree)
    .map(({ link, target }) => ({ link: relative(root, link), target }));
}

/** The links in the project, each with its final target. */
function linksIn(root: string): SymlinkedTree[] {
  const found: SymlinkedTree[] = [];
  let left = LIMIT;
  let directories = [root];
  for (let depth = 0; depth < DEPTH && left > 0; depth += 1) {
    const next: string[] = [];
    for (const directory of directories) {
      const entries = list(directory).filter(({ name }) => !EXPECTED.has(name));
      left -= entries.length;
      for (const entry of entries) {
        const path = join(directory, entry.name);
        if (entry.isDirectory()) next.push(path);
        if (entry.isSymbolicLink()) found.push({ link: path, target: targetOf(path) });
      }
    }
    directories = next;
  }
  return found;
}

/**
 * The number of entries below a directory, at most `limit` + 1. Links are followed, as the language
 * host does.
 */
function entriesIn(directory: string, limit: number): number {
  const seen = new Set<string>();
  const open = [directory];
  let count = 0;
  for (let next = open.pop(); next !== undefined && count <= limit; next = open.pop()) {
    if (seen.has(next)) continue;
    seen.add(next);
    for (const entry of list(next)) {
      count += 1;
      const path = join(next, entry.name);
      if (entry.isDirectory()) open.push(path);
      if (entry.isSymbolicLink()) open.push(targetOf(path));
    }
  }
  return Math.min(count, limit + 1);
}

/** Empty if it is not a readable directory. The language host skips it too. */
function list(directory: string): Dirent[] {
  return unlessThrown(() => readdirSync(directory, { withFileTypes: true })) ?? [];
}

function targetOf(link: string): string {
  // If it leads nowhere, it has no entries as a directory.
  return unlessThrown(() => realpathSync(link)) ?? link;
}
