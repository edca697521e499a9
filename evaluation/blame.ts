/** Which line has made a sealed copy fail or differ. This decides only what a note says. Pure. */
import { causeIn } from "./nix";
import { literalsIn } from "./reach";
import type { Reach } from "./reach";
import type { Obstacle } from "./report";
import { MARK, OF_THE_TREE, withUserNames } from "./seal";
import { sightFrom, signsIn } from "./sight";
import type { Token } from "./tokens";

type Cause = Omit<Obstacle, "place">;
type Test = (token: Token, index: number, tokens: Token[]) => boolean;

const OWN_PART = "use the argument `machine` or `hypervisor`, or a Nix file with the shared values";
const WRITE_OUT = "write the path of each file out, as in ./directory/file";
const OF_THE_SITE = new Map([
  ["site", "reads the input `site` outside of mkSite"],
  ["systems", "reads the systems that mkSite returns"],
]);
/** How Nix names a file that the copy lacks, and a trap. */
const MISSING = [
  /(?:-source|»)\/+([^'"]+)['"](?: does not exist|: No such file|: Too many levels)/,
  /(?:symlink recursion in|symbolic links .* the) path '[^']*(?:-source|»)\/+([^']+)'/,
];

const usesTree = (name: string): Cause => ({
  reason: `uses \`${name}\` as a path or for its revision, which each commit changes`,
  remedy:
    "a system that contains it is switched each time: write a relative path such as ./file, " +
    `and keep \`${name}\` out of nix.registry and system.configurationRevision`,
  scope: "tree",
});

export const ownOutput = (reach: Reach): Obstacle => ({
  place:
    placesOf(reach, [reach.flakeFile], ({ text }) => text === "pulumiMicrovm")[0] ??
    reach.flakeFile,
  reason: "does not take pulumiMicrovm unchanged from a current mkSite",
  remedy: "pass it on as the template's flake.nix does",
  scope: "site",
});

/** `files` are those of the system. Undefined if Nix's message does not blame the copy. */
export function blameFailure(printed: string, reach: Reach, files: string[]): Obstacle | undefined {
  const message = withUserNames(printed);
  // The innermost first. NixOS names the file of a definition without a line.
  const trace = [...message.matchAll(/(?:-source|»)\/+([^:'\n]+)(:\d+)?/g)]
    .map(([, file = "", line = ""]) => ({ file, place: file + line }))
    .filter(({ file }) => reach.code.has(file))
    .reverse();
  const traced = trace.filter(({ file, place }) => place !== file).map(({ place }) => place);
  const nearest = [...trace.map(({ file }) => file), ...files];
  const place = traced[0] ?? suspectIn(reach, nearest);

  const aborted = new RegExp(`message: '${MARK} ([^\\s']+)(?: in (.+))?'`);
  const [, what, written] = aborted.exec(message) ?? [];
  if (what === undefined) {
    const [missing] = MISSING.flatMap((pattern) => pattern.exec(message)?.[1] ?? []);
    if (missing === undefined) return undefined;
    return {
      place,
      reason: `reads ${missing} by a computed path`,
      remedy: WRITE_OUT,
      scope: "tree",
    };
  }
  if (written !== undefined) {
    const reason = `uses ${what}, which includes the flake itself`;
    return { place: written, reason, remedy: WRITE_OUT, scope: "tree" };
  }
  if (what === "output") return ownOutput(reach);
  // The trace often ends where a value is passed on, not where it is used.
  const uses = [what, "inputs"].flatMap((name) => placesOf(reach, nearest, isUseOf(name)));
  const use = what === "systems" ? place : (traced.find((one) => uses.includes(one)) ?? uses[0]);
  const reason = OF_THE_SITE.get(what);
  const cause: Cause = reason ? { reason, remedy: OWN_PART, scope: "site" } : usesTree(what);
  return { place: use ?? place, ...cause };
}

/** For a system that the copy and the flake give differently. */
export function blameDifference(reach: Reach, files: string[]): Obstacle {
  const [self] = placesOf(reach, files, ({ text }) => /^dirty(Short)?Rev$/.test(text));
  if (self !== undefined) return { place: self, ...usesTree("self") };
  // The copy may rewrite the path that leads out, which changes the hash of the directory.
  for (const file of files) {
    const literals = literalsIn(reach, file);
    const own = literals.find(({ named }) => named.includes(file));
    if (own === undefined || !literals.some(({ token }) => token.text.startsWith("../"))) continue;
    const reason = "copies its own directory, and also names a file outside of it";
    const remedy = "move the sources to a directory such as ./src";
    return { place: `${file}:${own.token.line}`, reason, remedy, scope: "tree" };
  }
  return {
    place: suspectIn(reach, files),
    reason: "probably depends on where a file is in the repository, or on the files around it",
    remedy: 'pass a copy of the file, as in "${./file}", instead of its path',
    scope: "tree",
  };
}

/** For any other failure of a copy. */
export function blameUnknown(message: string, reach: Reach, files: string[]): Obstacle {
  const likely = blameDifference(reach, files);
  const cause = causeIn(withUserNames(message));
  return { ...likely, reason: `${likely.reason} (a copy of the flake fails: ${cause})` };
}

/** Not as an argument, in an `inherit`, or with an output as in `self.nixosModules`. */
function isUseOf(name: string): Test {
  return ({ kind, text }, index, tokens) => {
    if (kind !== "name" || text !== name) return false;
    const textAt = (offset: number): string => tokens[index + offset]?.text ?? "";
    if (textAt(1) === ".") return OF_THE_TREE.includes(textAt(2));
    if (textAt(1) === "}") return ![",", "{"].includes(textAt(-1));
    const start = tokens.slice(0, index).findLast((one) => /^([;=]|inherit)$/.test(one.text));
    return !/^[,:=@]$/.test(textAt(1)) && start?.text !== "inherit";
  };
}

/** The most likely line. */
function suspectIn(reach: Reach, files: string[]): string {
  const values = files.flatMap((file) =>
    literalsIn(reach, file).flatMap(({ use, token }) =>
      use === "value" ? `${file}:${token.line}` : [],
    ),
  );
  const texts = placesOf(reach, files, ({ text }) => text === "toString");
  const suspects = [
    ...values.filter((place) => texts.includes(place)),
    ...placesOf(reach, files, isUseOf("self")),
    ...files.flatMap(
      (one) => sightFrom(signsIn(one, reach.code.get(one)?.tokens ?? []))?.obstacle.place ?? [],
    ),
    ...values,
  ];
  return suspects[0] ?? reach.flakeFile;
}

function placesOf({ code }: Reach, files: string[], test: Test): string[] {
  return files.flatMap((file) =>
    (code.get(file)?.tokens ?? []).filter(test).map(({ line }) => `${file}:${line}`),
  );
}
