/**
 * The sealed copy of a flake: only the files that it can reach, and a flake.nix that calls the
 * user's `outputs` with values that abort in place of what the key does not cover. Nix is lazy and
 * cannot catch an abort, so an evaluation that succeeds has not used them.
 */
import { posix } from "node:path";
import { z } from "zod";
import type { Identity } from "./identity";
import { nixValue } from "./nix";
import { tokensOf } from "./tokens";
import { fileWith } from "./tree";
import type { Tree } from "./tree";

/** What the key of a system covers of the site: its own part, or all. */
export type SealedScope = "system" | "site";

const USER_FILE = ".pulumi-microvm-flake.nix";
const SEAL_FILE = ".pulumi-microvm-seal.nix";
/** How the directory of a part starts: isolate.ts. */
export const PART = "pulumi-microvm-part-";
export const MARK = "pulumi-microvm has sealed";

/** The attributes of `self` that only some trees have, and those that all have. */
const OF_DIRTY_TREES = ["dirtyRev", "dirtyShortRev"];
export const OF_SOME_TREES = [...OF_DIRTY_TREES, "rev", "shortRev", "revCount", "submodules"];
export const OF_THE_TREE = [
  ...OF_SOME_TREES,
  ...["outPath", "sourceInfo", "narHash", "lastModified", "lastModifiedDate"],
];

/** `files` has the user's flake.nix. Throws if that does not define `outputs` in the usual way. */
export function sealedTree(
  files: Tree,
  { directory, inputs, locked }: Identity,
  scope: SealedScope,
  isChecked: boolean,
): Tree {
  const at = (name: string): string => posix.join(directory, name);
  const own = files.get(at("flake.nix"));
  const flake = own && redirected(own.content.toString(), inputs.names);
  if (own === undefined || flake === undefined) throw new Error("it has no plain `outputs =`");
  // `self ? dirtyRev` cannot abort. The copy gives the other answer, so the comparison covers both.
  const absent = isChecked && "dirtyRev" in locked ? OF_DIRTY_TREES : [];
  const settings = {
    isSiteSealed: scope === "system",
    isChecked,
    vendored: inputs.vendored?.name ?? null,
    attributes: OF_THE_TREE.filter((name) => !absent.includes(name)),
  };
  return new Map(files)
    .set(at(USER_FILE), own)
    .set(at("flake.nix"), fileWith(flake))
    .set(at("flake.lock"), fileWith(inputs.lockFile))
    .set(at(SEAL_FILE), fileWith(`with ${nixValue(settings)}; ${SEAL}`));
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

/** mkSite takes the site from `site.unsealed`, and passes its result through `site.seal`. */
export const SEAL = `inputs: with builtins; let
  sealed = what: abort "${MARK} \${what}";
  given = mapAttrs (name: input: if name == vendored then input // ofTree name else input)
    (removeAttrs inputs [ "self" ]) // { site = if isSiteSealed then site else inputs.site; };
  outputs = (import ./${USER_FILE}).outputs (given // { inherit self; });

  self = if isChecked then outputs // ofSelf else sealed "self";
  ofSelf = { inherit outputs; inputs = given; _type = "flake"; } // ofTree "self";
  ofTree = what: listToAttrs (map (name: { inherit name; value = sealed what; }) attributes);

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

const withCopy = z.looseObject({ sealedCopy: z.string() });

/** A system of a sealed copy, and the hash in the store path of that copy. */
export function unwrap(printed: unknown): { value: unknown; copyHash: string } {
  const { sealedCopy, ...value } = withCopy.parse(printed);
  return { value, copyHash: /\/([0-9a-z]{32})-/.exec(sealedCopy)?.[1] ?? sealedCopy };
}

/** A message of Nix with the names that the files have in the repository. */
export const withUserNames = (text: string): string =>
  text.replace(new RegExp(`${PART}\\d+/`, "g"), "").replaceAll(USER_FILE, "flake.nix");
