/**
 * Whether code can notice a new file outside the paths that it gets. No comparison shows that,
 * because a search for a missing file has the same result in the sealed copy and in the flake.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { sha256 } from "../base/hash";
import { hashOf } from "./cache";
import type { Inputs } from "./identity";
import { fetchInput } from "./nix";
import type { Run } from "./nix";
import { directoriesAbove } from "./reach";
import type { Reach } from "./reach";
import type { Obstacle } from "./report";
import { tokensOf } from "./tokens";
import type { Token } from "./tokens";
import { kindAt, pathsBelow, pathsIn } from "./tree";

/**
 * `near`: a hash of the names in the directories above a system's files. `all`: of all names of the
 * tree, and of the contents of the files in those directories and of unreached Nix files.
 */
export type Names = Record<"near" | "all", string>;

export interface Sight {
  /** Traps guard what is not `near`. But a listing shows them as links, which code may skip. */
  range: keyof Names;
  obstacle: Obstacle;
}

/** They load code that flake.lock does not list. */
export const FETCHERS = ["getFlake", "fetchTarball", "fetchGit", "fetchTree", "scopedImport"];
const UP = /^(__)?(dirOf|curPos|splitRoot|locateDominatingFile|unsafeGetAttrPos)$/;
const PARENT = /(^|\/)\.\.(\/|$)|\/\.$/;
const TEXT = /^(__)?(toString|toPath|toXML|toPretty)$/;
const CUT = /^(__)?(substring|match|split\w*|removeSuffix|replace\w+|string(To|As)Char\w+)$/;
/** All functions of Nix that tell of a missing file without failing, and their callers in `lib`. */
const TEST = /^(__)?(pathExists|pathIs[A-Z]\w+|maybeMissing)$/;
const LIST = new RegExp(
  "^(__path|(__)?readDir|(__)?filterSource|listFilesRecursive|packagesFromDirectoryRecursive|" +
    "haskellPathsInDir|cleanSourceWith|sourceBy\\w+|sourceFilesBySuffices|fileFilter)$",
);
const REMEDY = "write each path out, as in ./directory/file";

/**
 * What a line does with a path that is not written out. `up` leads out of it, and so can `text`
 * with `cut`. `test` and `list` look for files. `check` asks whether the path in a name exists.
 */
export interface Sign {
  kind: "up" | "text" | "cut" | "check" | "test" | "list";
  place: string;
  remedy: string;
}

export function namesIn(reach: Reach): (files: string[]) => Names {
  const { root } = reach;
  const hashed = (paths: string[]): string => hashOf(paths.map((one) => [one, kindAt(root, one)]));
  const digests = new Map<string, string>();
  const contents = (paths: string[]): (string | undefined)[] =>
    paths.map((path) => {
      const isNew = !digests.has(path) && kindAt(root, path) === "file";
      if (isNew) digests.set(path, sha256(readFileSync(join(root, path))));
      return digests.get(path);
    });
  const below = pathsBelow(root);
  const unreached = below.filter((path) => path.endsWith(".nix") && !reach.entries.has(path));
  const common = hashOf([hashed(below), contents(unreached)]);
  return (files) => {
    const near = directoriesAbove(files, reach).flatMap((one) => pathsIn(root, one));
    return { near: hashed(near), all: hashOf([common, contents(near)]) };
  };
}

export function signsIn(file: string, tokens: Token[], remedy = REMEDY): Sign[] {
  const hasFilter = tokens.some(({ text }) => text === "filter");
  const kindOf = ({ kind, text }: Token, index: number): Sign["kind"] | undefined => {
    const [next, second] = [tokens[index + 1], tokens[index + 2]];
    // The rest of a path after an interpolation looks like an absolute path.
    const isText = kind === "text" || /^\/(?!\.$)/.test(text);
    if (text === "dirOf" && second?.kind === "text" && /^\/\w/.test(second.text)) return undefined;
    if (UP.test(text) || (isText && PARENT.test(text))) return "up";
    if (TEXT.test(text)) return "text";
    if (CUT.test(text)) return "cut";
    if (next?.kind === "path") return undefined;
    if (TEST.test(text)) return next?.kind === "name" ? "check" : "test";
    const isFilter = text === "path" && hasFilter && /^([{(]|rec)$/.test(next?.text ?? "");
    const isComputed = text === "builtins" && second?.text === "${";
    return LIST.test(text) || isFilter || isComputed ? "list" : undefined;
  };
  return tokens.flatMap((token, index) => {
    const kind = kindOf(token, index);
    return kind === undefined ? [] : { kind, place: `${file}:${token.line}`, remedy };
  });
}

/**
 * Takes the signs of all files together, because a function in one file can get its path from
 * another. Undefined only if nothing leads out of a path, and nothing does more than a `check`.
 */
export function sightFrom(signs: Sign[]): Sight | undefined {
  const first = (kind: Sign["kind"]): Sign | undefined => signs.find((one) => one.kind === kind);
  const wayOut = first("up") ?? (first("text") && first("cut"));
  const found = wayOut ?? first("test") ?? first("list") ?? (first("cut") && first("check"));
  if (found === undefined) return undefined;
  const { place, remedy } = found;
  const listing = wayOut && first("list");
  const other = listing && listing.place !== place ? ` (with ${listing.place})` : "";
  const reason = `can look for files outside the paths that it gets${other}`;
  if (listing) return { range: "all", obstacle: { place, reason, remedy, scope: "files" } };
  const elsewhere = `${remedy}, or add files to a directory that Nix does not use`;
  return { range: "near", obstacle: { place, reason, remedy: elsewhere, scope: "names" } };
}

/** Code that cannot be read may do anything. */
const unknown = (place: string, remedy: string): Sign[] => [
  { kind: "text", place, remedy },
  { kind: "cut", place, remedy },
  { kind: "list", place, remedy },
];

function ownSigns({ entries, code }: Reach): Sign[] {
  return [...entries].flatMap(([file, { content }]): Sign[] => {
    const tokens = code.get(file)?.tokens;
    if (tokens === undefined) {
      // A file of any name can be imported by a computed path.
      const words = ["pathExists", "readDir", "dirOf", "filterSource", "builtins.path"];
      const place = `${file}:1`;
      if (words.some((word) => content.includes(word))) return unknown(place, REMEDY);
      // Data can become a part of a path.
      return content.includes("../") ? [{ kind: "cut", place, remedy: REMEDY }] : [];
    }
    const fetcher = tokens.find(({ text }) => FETCHERS.includes(text));
    const fetched = fetcher ? unknown(`${file}:${fetcher.line}`, "use an input instead") : [];
    // Only an input may ask for the path in a name, as sops-nix does.
    const strict = (one: Sign): Sign => (one.kind === "check" ? { ...one, kind: "test" } : one);
    return [...fetched, ...signsIn(file, tokens).map(strict)];
  });
}

/** If the repository's own code goes up and lists a directory, no copy can stand for the tree. */
export function ownListing(reach: Reach): Obstacle | undefined {
  const sight = sightFrom(ownSigns(reach).filter(({ kind }) => kind !== "cut"));
  return sight?.range === "all" ? { ...sight.obstacle, scope: "tree" } : undefined;
}

/** Of the repository's code and the further inputs, which Nix may have to download. */
export async function sightOf(reach: Reach, inputs: Inputs, run: Run): Promise<Sight | undefined> {
  const signs = [ownSigns(reach)];
  const remedy = "remove that input if no system needs it";
  for (const { name, locked } of inputs.further) {
    const root = await fetchInput(run, locked).catch(() => undefined);
    if (root === undefined || kindAt(root, ".") === undefined) {
      return sightFrom(unknown(`the input ${name}, which Nix cannot fetch,`, "check the network"));
    }
    // Another nixpkgs: the words above stand for its functions.
    if (kindAt(root, "lib/fixed-points.nix") !== undefined) continue;
    for (const file of pathsBelow(root)) {
      if (!file.endsWith(".nix") || kindAt(root, file) !== "file") continue;
      const tokens = tokensOf(readFileSync(join(root, file), "latin1"));
      signs.push(signsIn(`the input ${name} in ${file}`, tokens, remedy));
    }
  }
  return sightFrom(signs.flat());
}
