/**
 * The sealed copy of a flake: only the files that it can reach, and a flake.nix that calls the
 * user's `outputs` with values that abort in place of what the key does not cover. Nix is lazy and
 * cannot catch an abort, so an evaluation that succeeds has not used them.
 */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join, posix } from "node:path";
import { z } from "zod";
import { trapsAround } from "./doubt";
import { groupsOf } from "./groups";
import type { Group } from "./groups";
import { namesFlake } from "./reach";
import type { Entry, Obstacle, Reach } from "./reach";
import { tokensOf } from "./tokens";
import type { Token } from "./tokens";

/** What the key of a system covers of the site: its own part, or all. */
export type SealedScope = "system" | "site";

const USER_FILE = ".pulumi-microvm-flake.nix";
const SEAL_FILE = ".pulumi-microvm-seal.nix";
const GROUP = ".pulumi-microvm-group-";
const MARK = "pulumi-microvm has sealed";

/** The attributes of `self` that only some trees have, and those that all have. */
const OF_SOME_TREES = ["rev", "shortRev", "revCount", "dirtyRev", "dirtyShortRev", "submodules"];
const OF_THE_TREE = [
  ...OF_SOME_TREES,
  ...["outPath", "sourceInfo", "narHash", "lastModified", "lastModifiedDate"],
];

/** The flake's locked inputs, without `site`. */
export interface Inputs {
  names: string[];
  lockFile: string;
  /** The input that is a copy of this package in the tree. */
  vendored: { name: string; path: string } | undefined;
}

export type Tree = Map<string, Entry>;

export interface SealedTree {
  /** What every system can read. */
  common: Tree;
  /** Each in a directory of its own, so that no path leads from other files to these. */
  groups: { group: Group; tree: Tree }[];
}

/** Undefined if flake.nix does not define `outputs` in the usual way. */
export function sealedTree(
  reach: Reach,
  inputs: Inputs,
  scope: SealedScope,
  hasTraps: boolean,
): SealedTree | undefined {
  const flake = redirected(reach.flake, inputs.names);
  if (flake === undefined) return undefined;
  const directory = posix.dirname(reach.flakeFile);
  const { groups, common } =
    scope === "system" ? groupsOf(reach) : { groups: [], common: new Set(reach.entries.keys()) };
  const treeOf = (files: Set<string>, below: string, others: string[] = []): Tree => {
    const entries = [...reach.entries].filter(([path]) => files.has(path));
    const traps = hasTraps ? trapsAround([...files, ...others], reach) : [];
    return new Map([...entries, ...traps].map(([path, entry]) => [posix.join(below, path), entry]));
  };
  const files = {
    "flake.nix": flake,
    "flake.lock": inputs.lockFile,
    [USER_FILE]: userText(reach, groups),
    [SEAL_FILE]: sealText(scope, inputs, usesOwnOutputs([...reach.tokens.values()])),
  };
  const added = new Map([...reach.vendored, ...textTree(files, directory)]);
  return {
    common: new Map([...treeOf(common, "", [...added.keys()]), ...added]),
    groups: groups.map((group, index) => ({
      group,
      tree: treeOf(group.files, posix.join(directory, `${GROUP}${index}`)),
    })),
  };
}

export function textTree(texts: Record<string, string>, directory: string): Tree {
  return new Map(
    Object.entries(texts).map(([name, text]) => [
      posix.join(directory, name),
      { kind: "file", content: Buffer.from(text) },
    ]),
  );
}

export function writeTree(root: string, tree: Tree): void {
  for (const [path, entry] of tree) {
    const file = join(root, path);
    mkdirSync(entry.kind === "directory" ? file : dirname(file), { recursive: true });
    if (entry.kind === "trap") symlinkSync(basename(file), file);
    if (!("content" in entry)) continue;
    writeFileSync(file, entry.content, { mode: entry.kind === "file" ? 0o600 : 0o700 });
  }
}

/** Nix reads `inputs` and `nixConfig` only as literals, so the rest of the text stays. */
function redirected(flake: string, inputs: string[]): string | undefined {
  const tokens = tokensOf(flake);
  const equals = tokens.find(({ text, depth }, index) => {
    const [before, name] = [tokens[index - 2]?.text, tokens[index - 1]?.text];
    return depth === 1 && text === "=" && name === "outputs" && before !== ".";
  });
  if (equals === undefined) return undefined;
  // An argument of `outputs` declares an input too.
  const names = ["site", ...inputs].filter((name) => /^[a-zA-Z_][\w'-]*$/.test(name));
  const call = `{ ${names.join(", ")}, ... }@all': if true then import ./${SEAL_FILE} all' else`;
  return `${flake.slice(0, equals.start + 1)} ${call} ${flake.slice(equals.start + 1)}`;
}

/** The user's flake.nix, in which its own directory aborts and the paths of groups have moved. */
function userText({ flake, roots, prefixes }: Reach, groups: Group[]): string {
  const sealed = roots.map((token) => ({
    token,
    text: `(builtins.abort "${MARK} ${token.text} in line ${token.line}")`,
  }));
  const moved = groups.flatMap(({ paths }, index) =>
    paths.map((token) => ({ token, text: `./${GROUP}${index}/${prefixes.get(token) ?? ""}` })),
  );
  return [...sealed, ...moved]
    .sort((a, b) => b.token.start - a.token.start)
    .reduce(
      (all, { token, text }) =>
        all.slice(0, token.start) + text + all.slice(token.start + token.text.length),
      flake,
    );
}

/**
 * Whether `self` may offer the flake's outputs, as in `self.nixosModules`. It is a set then, and a
 * test for an attribute such as `self ? rev` would not abort.
 */
function usesOwnOutputs(files: Token[][]): boolean {
  const some = (matches: (token: Token, before: string[]) => boolean): boolean =>
    files.some((tokens) =>
      tokens.some((token, i) =>
        matches(
          token,
          [2, 1].map((n) => tokens[i - n]?.text ?? ""),
        ),
      ),
    );
  const selects = some(
    ({ text }, before) => before.join("") === "self." && !OF_THE_TREE.includes(text),
  );
  const tests = some(({ text }) => OF_SOME_TREES.includes(text));
  return selects && !tests;
}

/** mkSite takes the site from `site.unsealed`, and passes its result through `site.seal`. */
function sealText(scope: SealedScope, { vendored }: Inputs, offersOutputs: boolean): string {
  const vendoredName = JSON.stringify(vendored?.name ?? "").replaceAll("$", "\\$");
  return `inputs: with builtins; let
  isSiteSealed = ${String(scope === "system")};
  sealed = what: abort "${MARK} \${what}";
  given = mapAttrs (name: input: if name == ${vendoredName} then input // ofTree name else input)
    (removeAttrs inputs [ "self" ]) // { site = if isSiteSealed then site else inputs.site; };
  outputs = (import ./${USER_FILE}).outputs (given // { inherit self; });

  self = if ${String(offersOutputs)} then outputs // ofSelf else sealed "self";
  ofSelf = { inherit outputs; inputs = given; _type = "flake"; } // ofTree "self";
  ofTree = what: listToAttrs (map (name: { inherit name; value = sealed what; })
    [ ${OF_THE_TREE.map((name) => `"${name}"`).join(" ")} ]);

  site = mapAttrs (_: _: sealed "site") inputs.site // { unsealed = inputs.site; inherit seal; };
  seal = result: mapAttrs (_: _: sealed "systems") result // {
    pulumiMicrovm = ofMkSite // { unsealed = result.pulumiMicrovm; };
  };
  ofMkSite = {
    version = sealed "systems";
    machines = sealed "systems";
    hypervisors = sealed "systems";
  };
  isOurs = name: unsafeGetAttrPos name outputs.pulumiMicrovm == unsafeGetAttrPos name ofMkSite;
  output =
    if !isSiteSealed then outputs.pulumiMicrovm
    else if all isOurs (attrNames ofMkSite) then outputs.pulumiMicrovm.unsealed
    else sealed "output";

  withCopy = mapAttrs (_: system: system // { sealedCopy = toString ./.; });
in {
  pulumiMicrovm = output // {
    machines = withCopy output.machines;
    hypervisors = withCopy (output.hypervisors or { });
  };
}
`;
}

const withCopy = z.looseObject({ sealedCopy: z.string() });

/** A system of a sealed copy, and the hash in the store path of that copy. */
export function unwrap(printed: unknown): { value: unknown; copyHash: string } {
  const { sealedCopy, ...value } = withCopy.parse(printed);
  return { value, copyHash: /\/([0-9a-z]{32})-/.exec(sealedCopy)?.[1] ?? sealedCopy };
}

/** A message of Nix with the names that the files have in the repository. */
export function withUserNames(text: string): string {
  const moved = new RegExp(`(^|-source/)(?:\\S*/)?${GROUP}\\d+/`, "g");
  return text.replace(moved, "$1").replaceAll(USER_FILE, "flake.nix");
}

export const OWN_OUTPUT = "does not take pulumiMicrovm unchanged from a current mkSite";
/** How Nix names a file that the copy lacks, and a trap. */
const MISSING = [
  /-source\/([^']+)'(?: does not exist|: No such file|: Too many levels)/,
  /infinite symlink recursion in path '[^']*-source\/([^']+)'/,
];
const REASONS = new Map([
  ["site", "reads the input `site` outside of mkSite"],
  ["systems", "reads the systems that mkSite returns"],
  ["output", OWN_OUTPUT],
]);

/**
 * What the failure of a sealed copy shows, and whether the whole site would suffice. Undefined if
 * the message does not blame the copy.
 */
export function obstacleIn(
  printed: string,
  reach: Reach,
): (Obstacle & { needsTree: boolean }) | undefined {
  const { flakeFile } = reach;
  const message = withUserNames(printed);
  const places = [...printed.matchAll(/at \S*?(?:-source|»)\/+(.+?):(\d+):\d+/g)]
    .filter(([, file = ""]) => file.endsWith(USER_FILE) || reach.entries.has(withUserNames(file)))
    .map(([, file = "", line = ""]) => `${withUserNames(file)}:${line}`);

  const aborted = new RegExp(`message: '${MARK} ([^\\s']+)(?: in line (\\d+))?'`);
  const [, what, line] = aborted.exec(message) ?? [];
  const place = places.at(-1) ?? firstUse(what, reach) ?? flakeFile;
  if (what === undefined) {
    const [missing] = MISSING.flatMap((pattern) => pattern.exec(message)?.[1] ?? []);
    if (missing === undefined) return undefined;
    return { place, reason: `reads ${missing} by a computed path`, needsTree: true };
  }
  if (line !== undefined) {
    return { place: `${flakeFile}:${line}`, reason: namesFlake(what), needsTree: true };
  }
  const reason = REASONS.get(what);
  return { place, reason: reason ?? `uses \`${what}\``, needsTree: reason === undefined };
}

/** Not every expression has a position in Nix's trace. An argument of a function is no use. */
function firstUse(name: string | undefined, reach: Reach): string | undefined {
  for (const [file, tokens] of reach.tokens) {
    const use = tokens.find(
      ({ kind, text }, i) => kind === "name" && text === name && tokens[i + 1]?.text !== ",",
    );
    if (use !== undefined) return `${file}:${use.line}`;
  }
  return undefined;
}
