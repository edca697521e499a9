/**
 * The files of a tree that its flake can reach: what the paths in flake.nix name, what the paths in
 * those files name, and so on.
 */
import { join, posix } from "node:path";
import type { Obstacle } from "./report";
import { usesOf } from "./syntax";
import type { Use } from "./syntax";
import { tokensOf } from "./tokens";
import type { Token } from "./tokens";
import { ancestorsOf, entryAt, kindAt, pathsBelow, pathsIn } from "./tree";
import type { Tree } from "./tree";

/** A path as it is written in a Nix file. */
export interface Literal {
  token: Token;
  use: Use;
  /** Below the root of the tree. Undefined if it includes flake.nix or flake.lock. */
  target: string | undefined;
  /** The entries that it leads to. */
  named: string[];
}

export interface Reach {
  root: string;
  flakeFile: string;
  entries: Tree;
  /** The entries of the directory `vendored`. Like other inputs, it is not analysed. */
  vendored: Tree;
  /** The Nix files among the entries. */
  code: Map<string, { tokens: Token[]; literals: Literal[] }>;
}

/** `directory` is that of flake.nix below `root`. Throws if a file cannot be read. */
export function reachOf(root: string, directory: string, vendored?: string): Reach | Obstacle {
  const flakeFile = posix.join(directory, "flake.nix");
  const own = [flakeFile, posix.join(directory, "flake.lock")];
  const reach: Reach = {
    root,
    flakeFile,
    entries: new Map(),
    vendored: new Map(),
    code: new Map(),
  };
  const keep = (tree: Tree, place: string, paths: string[], target = ""): Obstacle | undefined => {
    const link = [...ancestorsOf(`${target}x`), ...paths].find((p) => kindAt(root, p) === "link");
    if (link !== undefined) {
      const reason = `reaches ${link}, which is a symbolic link`;
      return { place, reason, remedy: "use its target instead", scope: "tree" };
    }
    for (const path of paths) if (!tree.has(path)) tree.set(path, entryAt(join(root, path)));
    return undefined;
  };
  const start =
    keep(reach.entries, flakeFile, [flakeFile], flakeFile) ??
    keep(reach.vendored, flakeFile, vendored ? namedBy(root, vendored, "read") : [], vendored);
  if (start !== undefined) return start;

  // A set also iterates over what is added meanwhile.
  const files = new Set([flakeFile]);
  for (const file of files) {
    const tokens = tokensOf(reach.entries.get(file)?.content.toString("latin1") ?? "");
    const literals: Literal[] = [];
    reach.code.set(file, { tokens, literals });
    for (const [token, use] of usesOf(tokens)) {
      const target = posix.join(posix.dirname(file), token.text).replace(/^\.\/?$/, "");
      if (target.startsWith("..") || includesAny(target, token, own)) {
        literals.push({ token, use: "value", target: undefined, named: [] });
        continue;
      }
      const named = namedBy(root, target, use).filter((path) => !own.includes(path));
      literals.push({ token, use, target, named });
      const obstacle = keep(reach.entries, `${file}:${token.line}`, named, target);
      if (obstacle !== undefined) return obstacle;
      // Nix imports a file of any name.
      for (const path of named.filter((one) => isImported(use) || one.endsWith(".nix"))) {
        if (reach.entries.get(path)?.kind !== "directory") files.add(path);
      }
    }
  }
  return reach;
}

const isImported = (use: Use): boolean => use === "import" || use === "module";

function includesAny(target: string, { kind }: Token, files: string[]): boolean {
  const start = kind === "prefix" || target === "" ? target : `${target}/`;
  return files.some((file) => `${file}/`.startsWith(start));
}

/** A value counts with all that starts like it, because `./hv + "1.nix"` is ./hv1.nix. */
function namedBy(root: string, target: string, use: Use): string[] {
  const main = posix.join(target, "default.nix");
  if (isImported(use) && kindAt(root, main) === "file") return [target, main];
  const paths =
    use === "value"
      ? pathsIn(root, posix.dirname(`${target}x`)).filter((path) => path.startsWith(target))
      : [target].filter((path) => kindAt(root, path) !== undefined);
  return paths.flatMap((path) => [path, ...pathsBelow(root, path)]);
}

export const literalsIn = ({ code }: Reach, file: string): Literal[] =>
  code.get(file)?.literals ?? [];

/** The entries that these paths lead to, directly or not. */
export function reachedBy(start: Literal[], reach: Reach): Set<string> {
  const files = new Set(start.flatMap(({ named }) => named));
  for (const file of files) {
    for (const path of literalsIn(reach, file).flatMap(({ named }) => named)) files.add(path);
  }
  return files;
}

/** The directories above these files, and above the missing files that they name. */
export function directoriesAbove(files: string[], reach: Reach): string[] {
  const missing = files
    .flatMap((file) => literalsIn(reach, file))
    .flatMap(({ target, named }) => (target === undefined || named.length > 0 ? [] : `${target}x`));
  const above = new Set([...files, ...missing].flatMap(ancestorsOf));
  return [...above].filter((path) => kindAt(reach.root, path) === "directory").sort();
}
