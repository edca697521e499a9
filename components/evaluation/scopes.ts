/**
 * The ways to evaluate a flake, from the narrowest key to the widest. Each lets Nix read only what
 * its keys cover: docs/design.md#evaluation.
 *
 * - `system`: the files that the system can reach, and its own part of the site
 * - `site`: all reachable files, and the whole site
 * - `tree`: the whole tree with its revision, and the whole site
 */
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { messageOf } from "../../contract/errors";
import { encodePath } from "../../site/flakePath";
import type { SystemName } from "./batches";
import { isInDoubt } from "./doubt";
import { selects } from "./groups";
import type { Identity } from "./identity";
import type { Program, References } from "./nix";
import { reachOf } from "./reach";
import type { Obstacle, Reach } from "./reach";
import { OWN_OUTPUT, obstacleIn, sealedTree, textTree, writeTree } from "./seal";
import type { SealedScope, SealedTree, Tree } from "./seal";

/** Version of the cached files. A new version does not find the files of an older one. */
const FORMAT = 4;

export interface Keys {
  /** 64 hexadecimal digits. Without a system, the key of the outline. */
  keyOf: (system?: SystemName) => string;
}

export interface Sealed extends Keys {
  scope: SealedScope;
  /** Whether a result counts only if the flake itself gives the same. */
  needsCheck: boolean;
  /** Calls `use` with a copy that exists until it ends. */
  withCopy: <T>(use: (references: References) => Promise<T>) => Promise<T>;
  explain: (message: string) => ReturnType<typeof obstacleIn>;
}

export interface Scopes {
  /** The narrowest first. */
  sealed: Sealed[];
  /** Undefined if the result for the flake itself cannot be cached. */
  tree: Keys | undefined;
  /** Why `sealed` lacks a scope. */
  obstacle: Obstacle | undefined;
}

/** What a key covers besides the common files. */
type PartOf = (system: SystemName | undefined) => unknown;

/** `site` has the texts of the files in the site's directory. */
export function scopesOf(identity: Identity, site: Record<string, string>, nix: Program): Scopes {
  const { inputs, locked, siteHash, directory } = identity;
  const wholeSite = hashOf({ siteHash, site });
  const keysOf = (files: unknown, partOf: PartOf = () => wholeSite): Keys => {
    const common = hashOf({ format: FORMAT, nix, directory, files });
    return {
      keyOf: (system) => hashOf([common, system?.kind, system?.name, partOf(system)]),
    };
  };
  const tree = identity.areInputsLocked ? keysOf({ locked, inputs }) : undefined;

  const reach = identity.obstacle ?? tryToReach(identity);
  if ("reason" in reach) return { sealed: [], tree, obstacle: reach };
  const place = reach.flakeFile;
  const hasMkSite = [...reach.tokens.values()].flat().some(({ text }) => text === "mkSite");
  const needsCheck = isInDoubt(reach, inputs.names);
  const sealed: Sealed[] = [];
  for (const scope of hasMkSite ? (["system", "site"] as const) : (["site"] as const)) {
    const files = sealedTree(reach, inputs, scope, needsCheck);
    if (files === undefined) {
      return { sealed: [], tree, obstacle: { place, reason: "has no plain `outputs =`" } };
    }
    sealed.push({
      scope,
      needsCheck,
      ...keysOf(digestOf(files.common), scope === "system" ? partsOf(site, files) : undefined),
      withCopy: (use) => withCopy(files, scope === "system" ? site : undefined, identity, use),
      explain: (message) => obstacleIn(message, reach),
    });
  }
  return { sealed, tree, obstacle: hasMkSite ? undefined : { place, reason: OWN_OUTPUT } };
}

function tryToReach({ source, directory, inputs }: Identity): Reach | Obstacle {
  const place = "the flake";
  if (source === undefined) return { place, reason: "is not copied to the store by this Nix" };
  try {
    return reachOf(source, directory, inputs.vendored?.path);
  } catch (error) {
    return { place, reason: `cannot be read in the store (${messageOf(error)})` };
  }
}

const byName = z.record(z.string(), z.unknown());
const machine = z.looseObject({ profile: z.string().optional(), role: z.string().optional() });
const siteJson = z.looseObject({ machines: z.record(z.string(), machine), hypervisors: byName });

/** What mkSite gives a system: its part of the site, and its groups of modules. */
function partsOf(files: Record<string, string>, { groups }: SealedTree): PartOf {
  const { machines, hypervisors, ...rest } = siteJson.parse(JSON.parse(files["site.json"] ?? ""));
  const hosts = byName.parse(JSON.parse(files["hosts.json"] ?? ""));
  const hashed = groups.map(({ group, tree }) => ({ group, hash: hashOf(digestOf(tree)) }));
  return (system) => {
    if (system === undefined) return [files, hashed.map(({ hash }) => hash)];
    const { kind, name } = system;
    const own = hashed.filter(({ group }) => selects(group, system, machines[name] ?? {}));
    const part = kind === "machines" ? machines[name] : [hypervisors[name], hosts[name]];
    return [rest, part, own.map(({ hash }) => hash)];
  };
}

/** The site is copied too if keys have parts of its text: another pass may write its directory. */
async function withCopy<T>(
  { common, groups }: SealedTree,
  site: Record<string, string> | undefined,
  { directory, references }: Identity,
  use: (references: References) => Promise<T>,
): Promise<T> {
  const copy = mkdtempSync(join(tmpdir(), "pulumi-microvm-sealed-"));
  const referenceOf = (name: string, trees: Tree[]): string => {
    for (const tree of trees) writeTree(join(copy, name), tree);
    return `path:${encodePath(join(copy, name))}`;
  };
  try {
    const query = directory === "" ? "" : `?dir=${encodeURIComponent(directory)}`;
    return await use({
      flake: referenceOf("flake", [common, ...groups.map(({ tree }) => tree)]) + query,
      site: site === undefined ? references.site : referenceOf("site", [textTree(site, "")]),
    });
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

function digestOf(files: Tree): string[][] {
  return [...files].map(([path, entry]) =>
    "content" in entry ? [path, entry.kind, sha256(entry.content)] : [path, entry.kind],
  );
}

const sha256 = (data: string | Buffer): string => createHash("sha256").update(data).digest("hex");
const hashOf = (value: unknown): string => sha256(JSON.stringify(value));
