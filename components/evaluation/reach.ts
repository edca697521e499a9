/**
 * The files of a tree that its flake can reach: what the paths in flake.nix name, what the paths in
 * those files name, and so on. A directory counts with all that it contains.
 *
 * Nix then evaluates a copy of only these files, so reading another one fails. The obstacles here
 * are the expressions that could notice the copy without failing.
 */
import { lstatSync, readFileSync, readdirSync } from "node:fs";
import { join, posix } from "node:path";
import { tokensOf } from "./tokens";
import type { Token } from "./tokens";

/** Why a key must cover more. */
export interface Obstacle {
  /** `FILE:LINE`, `FILE` or the name of a system. */
  place: string;
  /** Continues a sentence that starts with the place. */
  reason: string;
}

/** A trap is a symbolic link to itself. Only a sealed copy has it. */
export type Entry =
  { kind: "directory" | "trap" } | { kind: "file" | "executable"; content: Buffer };

export interface Reach {
  /** By the path below the root of the tree. Without flake.nix and flake.lock. */
  entries: Map<string, Entry>;
  /** The entries of the directory `vendored`. Like other inputs, it is not analysed. */
  vendored: Map<string, Entry>;
  /** The path and the text of flake.nix. */
  flakeFile: string;
  flake: string;
  /** For each path in a Nix file: how the entries start that it reaches. */
  prefixes: Map<Token, string>;
  /** The paths in flake.nix that name its own directory. Other outputs often have them. */
  roots: Token[];
  /** The tokens of each Nix file. */
  tokens: Map<string, Token[]>;
  /** All paths in each directory above an entry or flake.nix. */
  listings: Map<string, string[]>;
}

/** Functions that lead from a file to the directory above it. */
const UPWARD = ["dirOf", "__curPos", "unsafeGetAttrPos", "splitRoot", "locateDominatingFile"];
/** Functions that do not fail if a file is missing. */
const PROBES = [
  "pathExists",
  "readDir",
  "pathIsDirectory",
  "pathIsRegularFile",
  "pathIsGitRepo",
  "listFilesRecursive",
  "maybeMissing",
];
/** Functions that evaluate a file of any name. */
const IMPORTERS = ["import", "callPackage"];
const PARENT = /(^|\/)\.\.(\/|$)/;

/** `directory` is that of flake.nix below `root`. Throws if a file cannot be read. */
export function reachOf(root: string, directory: string, vendored?: string): Reach | Obstacle {
  const flakeFile = posix.join(directory, "flake.nix");
  const own = [flakeFile, posix.join(directory, "flake.lock")];
  if (linkOn(root, flakeFile) !== undefined) return { place: flakeFile, reason: IS_LINK };
  const flake = readFileSync(join(root, flakeFile), "utf8");
  if (flake.includes("\uFFFD")) return { place: flakeFile, reason: "is not in UTF-8" };
  const reach: Reach = {
    entries: new Map(),
    vendored: new Map(),
    flakeFile,
    flake,
    prefixes: new Map(),
    roots: [],
    tokens: new Map(),
    listings: new Map(),
  };
  const sources = new Map([[flakeFile, flake]]);

  /** Returns a symbolic link, if it finds one. */
  const keep = (path: string): string | undefined => {
    if (reach.entries.has(path)) return undefined;
    const status = lstatSync(join(root, path));
    if (status.isSymbolicLink()) return path;
    if (status.isDirectory()) {
      reach.entries.set(path, { kind: "directory" });
      return keepAll(`${path}/`);
    }
    const content = readFileSync(join(root, path));
    reach.entries.set(path, { kind: (status.mode & 0o100) === 0 ? "file" : "executable", content });
    if (mayBeCode(path, content)) sources.set(path, content.toString());
    return undefined;
  };
  const keepAll = (prefix: string): string | undefined =>
    pathsStartingWith(root, prefix)
      .map(keep)
      .find((link) => link !== undefined);

  const analyse = (path = ""): void => {
    const entry = reach.entries.get(path);
    if (entry !== undefined && "content" in entry) sources.set(path, entry.content.toString());
  };

  const follow = (file: string, token: Token): string | undefined => {
    const prefix = prefixOf(file, token);
    if (prefix === undefined) return undefined;
    if (prefix.startsWith("..") || own.some((path) => path.startsWith(prefix))) {
      if (file !== flakeFile || token.kind !== "path") return namesFlake(token.text);
      reach.roots.push(token);
      return undefined;
    }
    reach.prefixes.set(token, prefix);
    const link = linkOn(root, posix.dirname(`${prefix}x`)) ?? keepAll(prefix);
    return link === undefined ? undefined : `reaches ${link}, which ${IS_LINK}`;
  };

  if (vendored !== undefined) {
    const link = linkOn(root, vendored) ?? keep(vendored);
    if (link !== undefined) return { place: link, reason: IS_LINK };
    [reach.vendored, reach.entries] = [reach.entries, reach.vendored];
    for (const path of reach.vendored.keys()) sources.delete(path);
  }

  // A map also iterates over what is added meanwhile.
  for (const [file, source] of sources) {
    const tokens = tokensOf(source);
    reach.tokens.set(file, tokens);
    for (const [index, token] of tokens.entries()) {
      const reason = escapeAt(token, tokens.slice(index + 1, index + 3)) ?? follow(file, token);
      if (reason !== undefined) return { place: `${file}:${token.line}`, reason };
      if (IMPORTERS.includes(tokens[index - 1]?.text ?? "")) analyse(reach.prefixes.get(token));
    }
  }
  const kept = [flakeFile, ...reach.entries.keys(), ...reach.vendored.keys()];
  for (const above of new Set(kept.flatMap(ancestorsOf))) {
    reach.listings.set(above, pathsStartingWith(root, above === "." ? "" : `${above}/`));
  }
  return reach;
}

const IS_LINK = "is a symbolic link";
export const namesFlake = (path: string): string => `uses ${path}, which includes the flake itself`;

/** Nix imports a file of any name. Its paths matter only if it can use them without failing. */
function mayBeCode(path: string, content: Buffer): boolean {
  return path.endsWith(".nix") || [...PROBES, ...UPWARD].some((name) => content.includes(name));
}

/**
 * What each path starts with that the token can become. `./hv + "1.nix"` is ./hv1.nix, so a path
 * is a prefix too. Undefined for other tokens, and for absolute paths, which Nix refuses to read.
 */
function prefixOf(file: string, { kind, text }: Token): string | undefined {
  if ((kind !== "path" && kind !== "prefix") || /^[/~]/.test(text)) return undefined;
  return posix.join(posix.dirname(file), text).replace(/^\.\/?$/, "");
}

function escapeAt({ kind, text }: Token, following: Token[]): string | undefined {
  const name = text.replace(/^__(?!curPos)/, "");
  const [first, second] = following;
  if (kind === "name" || kind === "text") {
    if (UPWARD.includes(name)) return `uses ${text}, which can lead to any file`;
    if (PROBES.includes(name) && first?.kind !== "path") return `uses ${text} on a computed path`;
  }
  if (kind === "name" && name === "toString") {
    const argument = first?.text === "(" ? second : first;
    const isPath = argument?.kind === "path" || argument?.kind === "prefix";
    if (isPath && !argument.text.startsWith("/")) return "uses toString on a path";
  }
  // The rest of a path after an interpolation looks like an absolute path.
  const canBeAppended = kind === "text" || (kind !== "sign" && text.startsWith("/"));
  if (canBeAppended && PARENT.test(text)) return 'has "..", which can lead to any file';
  return undefined;
}

/** Up to the root, which is ".". */
export function ancestorsOf(path: string): string[] {
  const parent = posix.dirname(path);
  return parent === "." ? [parent] : [parent, ...ancestorsOf(parent)];
}

function pathsStartingWith(root: string, prefix: string): string[] {
  const parent = prefix.slice(0, prefix.lastIndexOf("/") + 1);
  if (statusOf(root, parent.slice(0, -1))?.isDirectory() !== true) return [];
  const paths = readdirSync(join(root, parent)).map((name) => parent + name);
  return paths.filter((path) => path.startsWith(prefix)).sort();
}

/** The first symbolic link among the path and its ancestors. */
function linkOn(root: string, path: string): string | undefined {
  const parts = path.split("/");
  return parts
    .map((_, index) => parts.slice(0, index + 1).join("/"))
    .find((ancestor) => statusOf(root, ancestor)?.isSymbolicLink() === true);
}

/** Undefined also below a file. */
function statusOf(root: string, path: string): ReturnType<typeof lstatSync> {
  return lstatSync(join(root, path), { throwIfNoEntry: false });
}
