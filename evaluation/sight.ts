/**
 * Whether code can notice a new file outside the paths that it gets. No comparison shows that,
 * because a search for a missing file has the same result in the sealed copy and in the flake.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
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

/** Hashes of the names in the directories above a system's files, and of all names of the tree. */
export type Names = Record<"near" | "all", string>;

export interface Sight {
  /** Traps guard what is not `near`. But a listing shows them as links, which code may skip. */
  range: keyof Names;
  obstacle: Obstacle;
}

/** They load code that flake.lock does not list. */
export const FETCHERS = ["getFlake", "fetchTarball", "fetchGit", "fetchTree", "scopedImport"];
const UPWARD = /^(__)?(dirOf|curPos|splitRoot|locateDominatingFile)$/;
const PARENT = /(^|\/)\.\.(\/|$)|\/\.$/;
const CUTTER = /^(substring|match|split|splitString|removeSuffix|replaceStrings)$/;
const PROBE = /^(__)?(pathExists|pathIs[A-Z]\w+|maybeMissing)$/;
const LISTER = new RegExp(
  "^(__)?(readDir|listFilesRecursive|packagesFromDirectoryRecursive|filterSource|" +
    "cleanSourceWith|sourceByRegex|sourceFilesBySuffices|fileFilter)$",
);
const REMEDY = "write each path out, as in ./directory/file";

export function namesIn(reach: Reach): (files: string[]) => Names {
  const { root } = reach;
  const hashed = (paths: string[]): string => hashOf(paths.map((one) => [one, kindAt(root, one)]));
  const all = hashed(pathsBelow(root));
  return (files) => ({
    near: hashed(directoriesAbove(files, reach).flatMap((one) => pathsIn(root, one))),
    all,
  });
}

/** Undefined if the file neither leads out of a path, nor asks for one that it computes. */
export function sightIn(file: string, tokens: Token[], remedy = REMEDY): Sight | undefined {
  const has = (word: RegExp): boolean => tokens.some(({ text }) => word.test(text));
  const computed = tokens.filter((_, index) => tokens[index + 1]?.kind !== "path");
  const listing = computed.find(({ text }) => LISTER.test(text));
  // The rest of a path after an interpolation looks like an absolute path.
  const upward = tokens.find(
    ({ kind, text }) =>
      UPWARD.test(text) || ((kind === "text" || /^\/(?!\.$)/.test(text)) && PARENT.test(text)),
  );
  const probe = tokens.find(
    ({ text }, index) => PROBE.test(text) && !/^(path|name)$/.test(tokens[index + 1]?.kind ?? ""),
  );
  const cutter = has(/^toString$/) ? tokens.find(({ text }) => CUTTER.test(text)) : undefined;
  const found = upward ?? probe ?? listing ?? cutter;
  return found && sightAt(`${file}:${found.line}`, upward && listing ? "all" : "near", remedy);
}

function sightAt(place: string, range: Sight["range"], remedy: string): Sight {
  const reason = "can look for files outside the paths that it gets";
  return { range, obstacle: { place, reason, remedy, scope: "names" } };
}

const widest = (all: Sight[]): Sight | undefined =>
  all.find(({ range }) => range === "all") ?? all[0];

/** Of the repository's own code. */
export function ownSight({ entries, code }: Reach): Sight | undefined {
  const sights = [...entries].flatMap(([file, { content }]) => {
    const tokens = code.get(file)?.tokens;
    if (tokens === undefined) {
      // A file of any name can be imported by a computed path.
      const mayBeCode = ["pathExists", "readDir", "dirOf"].some((word) => content.includes(word));
      return mayBeCode ? sightAt(`${file}:1`, "near", REMEDY) : [];
    }
    const fetcher = tokens.find(({ text }) => FETCHERS.includes(text));
    const fetched = fetcher && sightAt(`${file}:${fetcher.line}`, "near", "use an input instead");
    return sightIn(file, tokens) ?? fetched ?? [];
  });
  return widest(sights);
}

/** Of that code and the further inputs, which Nix may have to download. */
export async function sightOf(reach: Reach, inputs: Inputs, run: Run): Promise<Sight | undefined> {
  const sights = [ownSight(reach) ?? []].flat();
  const remedy = "add files together with another change, or remove that input";
  for (const { name, locked } of inputs.further) {
    const root = await fetchInput(run, locked).catch(() => undefined);
    if (root === undefined || kindAt(root, ".") === undefined) {
      return sightAt(`the input ${name}, which Nix cannot fetch,`, "all", "check the network");
    }
    // Another nixpkgs: the words above stand for its functions.
    if (kindAt(root, "lib/fixed-points.nix") !== undefined) continue;
    for (const file of pathsBelow(root)) {
      if (!file.endsWith(".nix") || kindAt(root, file) !== "file") continue;
      const tokens = tokensOf(readFileSync(join(root, file), "latin1"));
      sights.push(...[sightIn(`the input ${name} in ${file}`, tokens, remedy) ?? []].flat());
    }
  }
  return widest(sights);
}
