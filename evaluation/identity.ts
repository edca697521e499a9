/**
 * What `nix flake metadata` says about a flake: its tree and its inputs.
 * Pure, except that it reads files of the flake in the store.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { readIfPossible, readJson } from "../base/files";
import type { Obstacle } from "./report";
import { tokensOf } from "./tokens";

export interface Identity {
  /** The hash of the tree, with its revision and its time. */
  locked: Locked;
  /** The copy of the tree in the store. */
  source: string;
  /** The directory of flake.nix in the tree. */
  directory: string;
  inputs: Inputs;
  /** False if an input may resolve to another one when Nix evaluates the flake itself. */
  areInputsLocked: boolean;
  /** An input that can read the tree or the site. */
  obstacle: Obstacle | undefined;
}

/** The flake's locked inputs, without `site`. */
export interface Inputs {
  names: string[];
  lockFile: string;
  /** The input that is a copy of this package in the tree. */
  vendored: { name: string; path: string } | undefined;
  /** Those that the template lacks, with their own inputs. */
  further: { name: string; locked: Locked }[];
}

const OF_THE_TEMPLATE = ["nixpkgs", "microvm", "k0s-nix", "pulumi-microvm"];

const locked = z.looseObject({
  type: z.string(),
  narHash: z.string().optional(),
  rev: z.string().optional(),
  lastModified: z.number().optional(),
  dir: z.string().optional(),
  path: z.string().optional(),
  url: z.string().optional(),
});
type Locked = z.infer<typeof locked>;
const node = z.looseObject({
  locked: locked.optional(),
  /** The name of a node, or the path of the input that this one follows. */
  inputs: z.record(z.string(), z.union([z.string(), z.array(z.string())])).optional(),
  /** The flake that a relative path starts at, since Nix 2.26. */
  parent: z.array(z.string()).optional(),
});
type LockNode = z.infer<typeof node>;
const lockFile = z.looseObject({ root: z.string(), nodes: z.record(z.string(), node) });
type LockGraph = z.infer<typeof lockFile>;
/** The fields of `nix flake metadata --json` that all versions since 2.4 have. */
const metadata = z.looseObject({
  url: z.string(),
  path: z.string().optional(),
  /** What the user has stated, after a lookup in the registry. */
  resolved: locked.optional(),
  locked,
  locks: lockFile,
});
export type Metadata = z.infer<typeof metadata>;

/** Throws if the text is something else. */
export const parseMetadata = (text: string): Metadata => metadata.parse(JSON.parse(text));

/** `source` has the tree that `locked` describes. Throws if nothing identifies an input. */
export function identityOf(graph: LockGraph, locked: Locked, source: string): Identity {
  const locks = without(graph, (name) => name === "site");
  const fetched = fetchedAmong(locks, Object.keys(locks.nodes));
  const loose = fetched.find((one) => (one.locked.narHash ?? one.locked.rev) === undefined);
  if (loose !== undefined) throw new Error(`the input ${loose.name} has no hash`);
  const directory = locked.dir ?? "";
  const vendored = vendoredAmong(locks, source, directory);
  const names = Object.keys(locks.nodes[locks.root]?.inputs ?? {});
  const further = fetchedAmong(locks, furtherNodes(locks));
  return {
    locked,
    source,
    directory,
    inputs: { names, lockFile: JSON.stringify(locks), vendored, further },
    areInputsLocked: isInLockFile(fetched, join(source, directory, "flake.lock")),
    obstacle: obstacleAmong(locks, vendored, source, join(directory, "flake.nix")),
  };
}

/** Nix only warns then, and evaluates whatever the flake has instead of the site file. */
export const lacksSite = ({ locks }: Metadata): boolean =>
  !Object.hasOwn(locks.nodes[locks.root]?.inputs ?? {}, "site");

/** The text of a flake.lock without the entries that its own tree determines. */
export const withoutRelativeInputs = (text: string): string =>
  JSON.stringify(without(lockFile.parse(JSON.parse(text)), (_, one) => isRelative(one)));

/** Removes direct inputs of the flake. */
function without(graph: LockGraph, isGone: (name: string, one: LockNode) => boolean): LockGraph {
  const nodes = new Map(Object.entries(graph.nodes));
  const inputs = new Map(Object.entries(nodes.get(graph.root)?.inputs ?? {}));
  for (const [name, target] of inputs) {
    if (typeof target !== "string" || !isGone(name, nodes.get(target) ?? {})) continue;
    inputs.delete(name);
    nodes.delete(target);
  }
  nodes.set(graph.root, { inputs: Object.fromEntries(inputs) });
  return { ...graph, nodes: Object.fromEntries(nodes) };
}

function fetchedAmong({ nodes }: LockGraph, names: string[]): Inputs["further"] {
  return names.flatMap((name) => {
    const one = nodes[name];
    return one?.locked === undefined || isRelative(one) ? [] : { name, locked: one.locked };
  });
}

function furtherNodes({ root, nodes }: LockGraph): string[] {
  const found = new Set([root]);
  for (const one of found) {
    for (const [name, target] of Object.entries(nodes[one]?.inputs ?? {})) {
      if (typeof target === "string" && !OF_THE_TEMPLATE.includes(name)) found.add(target);
    }
  }
  return [...found];
}

/** Such an input is a part of the tree of another flake. */
function isRelative({ locked }: LockNode): boolean {
  return locked?.type === "path" && locked.path?.startsWith("/") === false;
}

/** `init` may put this package's flake into the tree. It reads nothing outside its directory. */
function vendoredAmong(
  { root, nodes }: LockGraph,
  source: string,
  directory: string,
): Inputs["vendored"] {
  for (const [name, target] of Object.entries(nodes[root]?.inputs ?? {})) {
    const one = typeof target === "string" ? nodes[target] : undefined;
    if (one === undefined || !isRelative(one)) continue;
    const path = join(directory, one.locked?.path ?? "", ".").replace(/\/$/, "");
    const isOurs = existsSync(join(source, path, "nixos", "lib", "mkSite.nix"));
    if (isOurs && !path.startsWith(".")) return { name, path };
  }
  return undefined;
}

function obstacleAmong(
  { root, nodes }: LockGraph,
  vendored: Inputs["vendored"],
  source: string,
  flakeFile: string,
): Obstacle | undefined {
  const ours = vendored && nodes[root]?.inputs?.[vendored.name];
  const at = (word: string, reason: string, remedy: string): Obstacle => {
    const tokens = tokensOf(readIfPossible(join(source, flakeFile)) ?? "");
    const line = tokens.find(({ text }) => text === word)?.line ?? 1;
    return { place: `${flakeFile}:${line}`, reason, remedy, scope: "tree" };
  };
  for (const [name, one] of Object.entries(nodes)) {
    if (name !== ours && isRelative(one) && (one.parent ?? []).length === 0) {
      return at(name, `has the input ${name} with a relative path`, "import its files instead");
    }
    for (const [input, target] of Object.entries(one.inputs ?? {})) {
      if (typeof target === "string" || (target[0] ?? "site") !== "site") continue;
      const reason = `lets the input ${input} follow "${target.join("/")}"`;
      return at(input, reason, 'if it is not used, let it follow "nixpkgs"');
    }
  }
  return undefined;
}

function isInLockFile(inputs: Inputs["further"], file: string): boolean {
  const written = Object.values(lockFile.safeParse(readJson(file)).data?.nodes ?? {});
  return inputs.every(({ locked }) => written.some((one) => isDeepStrictEqual(one.locked, locked)));
}
