/**
 * The ways to evaluate a flake, from the narrowest key to the widest. Each lets Nix read only what
 * its keys cover: docs/design.md#evaluation.
 *
 * - `system`: the files that the system can reach, and its own part of the site
 * - `site`: all reachable files, and the whole site
 * - `tree`: the whole tree with its revision, and the whole site
 */
import { dirname, join } from "node:path";
import { z } from "zod";
import { messageOf } from "../contract/errors";
import type { SystemName } from "./batches";
import { ownOutput } from "./blame";
import { hashOf } from "./cache";
import { groupsOf, mentionsOfMkSite, selects } from "./groups";
import type { Group } from "./groups";
import type { Identity, Inputs } from "./identity";
import { isolated } from "./isolate";
import type { Program } from "../base/programs";
import type { Run } from "./nix";
import { literalsIn, reachOf } from "./reach";
import type { Literal, Reach } from "./reach";
import type { Obstacle } from "./report";
import { OF_SOME_TREES, SEAL, sealedTree } from "./seal";
import type { SealedScope } from "./seal";
import { FETCHERS, namesIn, ownListing, sightOf } from "./sight";
import type { Names, Sight } from "./sight";
import { pathReference } from "./source";
import { digestOf, withScratch, writeTree } from "./tree";
import type { Tree } from "./tree";

/** Version of the cached files. A new version does not find the files of an older one. */
const FORMAT = 6;

/** Without a system, each function is about the outline. */
export interface Keys {
  /** 64 hexadecimal digits. */
  keyOf: (system?: SystemName) => string;
  /** Stored with an entry. If they differ later, `Scopes.sight` decides. */
  namesOf?: (system?: SystemName) => Names;
}

export interface Sealed extends Keys {
  scope: SealedScope;
  reach: Reach;
  /** Of each entry that the flake can reach. */
  digests: Map<string, string>;
  groupsOf: (system?: SystemName) => Group[];
  /** Those that its key covers. The files of all systems are last. */
  filesOf: (system?: SystemName) => string[];
  /** Whether a result counts only if the flake itself gives the same. */
  needsCheck: boolean;
  /** Calls `use` with the reference of a copy that exists until it ends. */
  withCopy: <T>(use: (flake: string) => Promise<T>) => Promise<T>;
}

export interface Scopes {
  /** The narrowest first. */
  sealed: Sealed[];
  /** Undefined if the result for the flake itself cannot be cached. */
  tree: Keys | undefined;
  /** Why `sealed` lacks a scope. */
  obstacle: Obstacle | undefined;
  sight?: () => Promise<Sight | undefined>;
}

export function scopesOf(identity: Identity, site: Tree, nix: Program, inspect: Run): Scopes {
  const { inputs, locked, directory, source } = identity;
  const base = hashOf([FORMAT, SEAL, nix, dirname(source), directory, inputs]);
  const keyOf = (system: SystemName | undefined, ...parts: unknown[]): string =>
    hashOf([base, system?.kind, system?.name, parts]);
  const wholeSite = [...digestsOf(site)];
  const ofTree: Keys = { keyOf: (system) => keyOf(system, locked, wholeSite) };
  const tree = identity.areInputsLocked ? ofTree : undefined;

  const reach = identity.obstacle ?? tryToReach(identity);
  if ("reason" in reach) return { sealed: [], tree, obstacle: reach };
  const needsCheck = isInDoubt(reach, inputs);
  const listing = needsCheck ? ownListing(reach) : undefined;
  if (listing !== undefined) return { sealed: [], tree, obstacle: listing };

  const reached = new Map([...reach.entries, ...reach.vendored]);
  const digests = digestsOf(reached);
  const names = needsCheck ? namesIn(reach) : undefined;
  const { machines, partOf } = partsOf(site);
  const sealedAs = (scope: SealedScope): Sealed => {
    const groups = groupsOf(reach, scope === "system");
    const selected = (system?: SystemName): Group[] =>
      groups.filter((one) => !system || selects(one, system, machines[system.name] ?? {}));
    const filesOf = (system?: SystemName): string[] =>
      selected(system).flatMap(({ files }) => [...files]);
    return {
      ...{ scope, reach, digests, groupsOf: selected, filesOf, needsCheck },
      ...(names && { namesOf: (system) => names(filesOf(system)) }),
      keyOf: (system) => {
        const files = filesOf(system).map((path) => [path, digests.get(path)]);
        return keyOf(
          system,
          scope,
          files,
          system && scope === "system" ? partOf(system) : wholeSite,
        );
      },
      withCopy: (use) =>
        withScratch((scratch) => {
          // Some versions of Nix print this name in place of the one in the store.
          const copy = join(scratch, "sealed-source");
          const files = needsCheck ? isolated(reach, groups) : reached;
          writeTree(copy, sealedTree(files, identity, scope, needsCheck));
          return use(pathReference(copy, { dir: directory }));
        }),
    };
  };
  const hasMkSite = mentionsOfMkSite(reach) > 0;
  let sight: Promise<Sight | undefined> | undefined;
  return {
    sealed: [...(hasMkSite ? [sealedAs("system")] : []), sealedAs("site")],
    tree,
    obstacle: hasMkSite ? undefined : ownOutput(reach),
    sight: () => (sight ??= sightOf(reach, inputs, inspect)),
  };
}

function tryToReach({ source, directory, inputs }: Identity): Reach | Obstacle {
  try {
    return reachOf(source, directory, inputs.vendored?.path);
  } catch (error) {
    const reason = `cannot be read in the store (${messageOf(error)})`;
    return { place: "the flake", reason, remedy: "use a local Nix store", scope: "tree" };
  }
}

const byName = z.record(z.string(), z.unknown());
const word = z.string().optional();
const machine = z.looseObject({ nameInSite: word, profile: word, role: word });
const siteJson = z.looseObject({ machines: z.record(z.string(), machine), hypervisors: byName });

/** What mkSite gives a system of the site. */
function partsOf(site: Tree) {
  const read = (name: string): unknown => JSON.parse(site.get(name)?.content.toString() ?? "");
  const { machines, hypervisors, ...rest } = siteJson.parse(read("site.json"));
  const hosts = byName.parse(read("hosts.json"));
  const partOf = ({ kind, name }: SystemName): unknown =>
    kind === "machines" ? [rest, machines[name]] : [rest, hypervisors[name], hosts[name]];
  return { machines, partOf };
}

const digestsOf = (tree: Tree): Map<string, string> =>
  new Map([...tree].map(([path, entry]) => [path, digestOf(entry)]));

/** Besides a path, these tell of the tree: the flake, positions, and the records of modules. */
const SOURCES = new Set([
  ...["self", ...OF_SOME_TREES],
  ...["__curPos", "unsafeGetAttrPos", "__unsafeGetAttrPos"],
  ...["options", "evalModules", "extendModules"],
  ...FETCHERS,
]);

/**
 * Whether the result of the sealed copy must be compared with that of the flake itself. It must,
 * unless the flake is so simple that its code never learns where a file is. Pure.
 */
export function isInDoubt(reach: Reach, inputs: Inputs): boolean {
  // After `import`, the `imports` of a file are values like any other.
  const hasModules = (file: string): boolean =>
    literalsIn(reach, file).some(({ use }) => use === "module");
  const isSimple = ({ use, named }: Literal): boolean =>
    use === "module" || use === "read" || (use === "import" && !named.some(hasModules));
  return (
    inputs.further.length > 0 ||
    [...reach.code.values()].some(
      ({ tokens, literals }) =>
        !literals.every(isSimple) ||
        tokens.some(({ text }, i) => SOURCES.has(text) && tokens[i + 1]?.text !== "="),
    )
  );
}
