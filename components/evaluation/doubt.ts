/**
 * Whether code could notice the sealed copy in a way that no token shows. That code needs a path as
 * a value: a path that is only imported or read leads nowhere else. Pure.
 */
import { modulePathsOf } from "./groups";
import { ancestorsOf } from "./reach";
import type { Entry, Reach } from "./reach";
import type { Token } from "./tokens";

/** The inputs of the template. reach.ts lists their functions that leave a given path. */
const KNOWN_INPUTS = ["nixpkgs", "microvm", "k0s-nix", "pulumi-microvm"];
/** Functions that give only the content of a path. */
const READERS = ["import", "readFile", "readDir", "pathExists", "importJSON", "importTOML"];
/** Functions whose result depends on a text, and need not contain it. */
const CUTTERS = [
  ...["hashString", "substring", "stringLength", "stringToCharacters", "replaceStrings"],
  ...["match", "split", "splitString", "hasInfix", "hasPrefix", "removePrefix"],
];

/** `inputs` are the names of the flake's inputs, without `site`. */
export function isInDoubt(reach: Reach, inputs: string[]): boolean {
  const files = [...reach.tokens.values()];
  const names = new Set(files.flat().flatMap(({ kind, text }) => (kind === "name" ? text : [])));
  const cutsPaths = names.has("toString") && CUTTERS.some((name) => names.has(name));
  if (!cutsPaths && inputs.every((name) => KNOWN_INPUTS.includes(name))) return false;
  const modules = new Set(modulePathsOf(reach));
  return files.some((tokens) =>
    tokens.some(
      (token, index) => reach.prefixes.has(token) && !modules.has(token) && !isRead(tokens, index),
    ),
  );
}

function isRead(tokens: Token[], index: number): boolean {
  const textAt = (at: number): string => tokens[at]?.text ?? "";
  if (READERS.includes(textAt(index - 1))) return true;
  if (textAt(index - 1) === "${" && textAt(index + 1) === "}") return true;
  let first = index;
  while (tokens[first - 1]?.kind === "path") first -= 1;
  return [3, 2, 1].map((back) => textAt(first - back)).join("") === "imports=[";
}

/**
 * A trap for each name that the copy of `files` omits from the directories above them. Code that
 * leaves its path then sees the true names, and fails if it reads one or looks into it.
 */
export function trapsAround(files: Iterable<string>, { listings }: Reach): Map<string, Entry> {
  const kept = new Set(files);
  const above = new Set([...kept].flatMap(ancestorsOf));
  const beside = [...above].flatMap((directory) => listings.get(directory) ?? []);
  const omitted = beside.filter((path) => !kept.has(path) && !above.has(path));
  return new Map(omitted.sort().map((path) => [path, { kind: "trap" }]));
}
