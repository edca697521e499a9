/**
 * What `nix flake metadata` says about a flake: its tree, its inputs and the directory of the site.
 * Pure, except that it reads files of the flake in the store.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { decodePath, encodePath } from "../../site/flakePath";
import type { References } from "./nix";
import type { Obstacle } from "./reach";
import type { Inputs } from "./seal";

export interface Identity {
  /** The flake and the input `site`. Each names its content, unless there is a `workTree`. */
  references: References;
  /** The hash of the tree, with its revision and its time. */
  locked: Locked;
  /** The copy of the tree in the store, if this Nix makes one. */
  source: string | undefined;
  /** The directory of flake.nix in the tree. */
  directory: string;
  /** The repository, if it has uncommitted changes. No reference names that content. */
  workTree: string | undefined;
  inputs: Inputs;
  /** False if an input may resolve to another one when Nix evaluates the flake itself. */
  areInputsLocked: boolean;
  /** An input that can read the tree or the site. */
  obstacle: Obstacle | undefined;
  /** Of the content of the site's directory. Its path and its times do not matter. */
  siteHash: string;
}

const locked = z.looseObject({
  type: z.string(),
  narHash: z.string().optional(),
  rev: z.string().optional(),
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
  locked,
  locks: lockFile,
});

/**
 * `text` is the JSON of `nix flake metadata`. Undefined, so nothing is cached, if it lacks the hash
 * of the tree, of an input or of the site.
 */
export function identityOf(text: string, siteDirectory: string): Identity | undefined {
  const found = parse(text);
  if (found?.locked.narHash === undefined) return undefined;
  const { root, nodes } = found.locks;
  const { site, ...others } = nodes[root]?.inputs ?? {};
  const siteHash = typeof site === "string" ? nodes[site]?.locked?.narHash : undefined;
  if (siteHash === undefined) return undefined;
  const workTree = isPinned(found.locked) ? undefined : localPath(found.locked);
  if (!isPinned(found.locked) && workTree === undefined) return undefined;

  const kept = Object.entries(nodes).filter(([name]) => name !== site);
  const locks = { ...found.locks, nodes: Object.fromEntries(kept) };
  locks.nodes[root] = { inputs: others };
  const fetched = kept.flatMap(([, one]) => (isRelative(one) ? [] : (one.locked ?? [])));
  if (fetched.some(({ narHash }) => narHash === undefined)) return undefined;
  const directory = found.locked.dir ?? "";
  const vendored = vendoredAmong(locks, found.path, directory);
  return {
    references: {
      flake: found.url,
      site: `path:${encodePath(siteDirectory)}?narHash=${encodeURIComponent(siteHash)}`,
    },
    locked: found.locked,
    source: found.path,
    directory,
    workTree,
    inputs: { names: Object.keys(others), lockFile: JSON.stringify(locks), vendored },
    areInputsLocked: isInLockFile(fetched, found.path, directory),
    obstacle: obstacleAmong(locks, vendored, directory),
    siteHash,
  };
}

/**
 * Whether the flake's own input `site` is missing. Nix only warns then, and evaluates whatever the
 * flake has instead of the site file. Unreadable metadata proves nothing.
 */
export function lacksSite(text: string): boolean {
  const locks = parse(text)?.locks;
  return locks !== undefined && !Object.hasOwn(locks.nodes[locks.root]?.inputs ?? {}, "site");
}

function parse(text: string): z.infer<typeof metadata> | undefined {
  try {
    return metadata.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** A copied tree is pinned by its hash. A tree of a version control needs its revision. */
function isPinned({ type, rev, ...rest }: Locked): boolean {
  if ("dirtyRev" in rest) return false;
  return ["path", "tarball", "file"].includes(type) || rev !== undefined;
}

function localPath({ url = "" }: Locked): string | undefined {
  const path = /^file:\/\/(\/[^?#]*)/.exec(url)?.[1];
  return path === undefined ? undefined : decodePath(path);
}

/** Such an input is a part of the tree of another flake. */
function isRelative({ locked }: LockNode): boolean {
  return locked?.type === "path" && locked.path?.startsWith("/") === false;
}

/** `init` may put this package's flake into the tree. It reads nothing outside its directory. */
function vendoredAmong(
  { root, nodes }: LockGraph,
  source: string | undefined,
  directory: string,
): Inputs["vendored"] {
  for (const [name, target] of Object.entries(nodes[root]?.inputs ?? {})) {
    const one = typeof target === "string" ? nodes[target] : undefined;
    if (source === undefined || one === undefined || !isRelative(one)) continue;
    const path = join(directory, one.locked?.path ?? "", ".").replace(/\/$/, "");
    const isOurs = existsSync(join(source, path, "nixos", "lib", "mkSite.nix"));
    if (isOurs && !path.startsWith(".")) return { name, path };
  }
  return undefined;
}

function obstacleAmong(
  { root, nodes }: LockGraph,
  vendored: Inputs["vendored"],
  directory: string,
): Obstacle | undefined {
  const ours = vendored && nodes[root]?.inputs?.[vendored.name];
  const place = join(directory, "flake.nix");
  for (const [name, one] of Object.entries(nodes)) {
    if (name !== ours && isRelative(one) && (one.parent ?? []).length === 0) {
      return { place, reason: `has the input ${name} with a relative path` };
    }
    for (const [input, target] of Object.entries(one.inputs ?? {})) {
      if (typeof target === "string" || (target[0] ?? "site") !== "site") continue;
      return { place, reason: `lets the input ${input} follow "${target.join("/")}"` };
    }
  }
  return undefined;
}

function isInLockFile(inputs: Locked[], source: string | undefined, directory: string): boolean {
  if (inputs.length === 0) return true;
  if (source === undefined) return false;
  try {
    const file = readFileSync(join(source, directory, "flake.lock"), "utf8");
    const written = Object.values(lockFile.parse(JSON.parse(file)).nodes);
    return inputs.every((input) => written.some((one) => isDeepStrictEqual(one.locked, input)));
  } catch {
    return false;
  }
}
