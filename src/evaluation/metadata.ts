/** What `nix flake metadata` says about a flake: its revision and its locked inputs. Pure. */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";

const locked = z.looseObject({
  type: z.string(),
  narHash: z.string().optional(),
  rev: z.string().optional(),
  dirtyRev: z.string().optional(),
  dirtyShortRev: z.string().optional(),
  lastModified: z.number().optional(),
  submodules: z.boolean().optional(),
  dir: z.string().optional(),
  path: z.string().optional(),
  url: z.string().optional(),
});
type LockedTree = z.infer<typeof locked>;
const node = z.looseObject({
  locked: locked.optional(),
  flake: z.boolean().optional(),
  /** The name of a node, or the path of the input that this one follows. */
  inputs: z.record(z.string(), z.union([z.string(), z.array(z.string())])).optional(),
  /** The flake that a relative path starts at, since Nix 2.26. */
  parent: z.array(z.string()).optional(),
});
export type FlakeLockNode = z.infer<typeof node>;
const lockFile = z.looseObject({ root: z.string(), nodes: z.record(z.string(), node) });
export type LockGraph = z.infer<typeof lockFile>;
/** The fields of `nix flake metadata --json` that all versions since 2.4 have. */
const metadata = z.looseObject({
  url: z.string(),
  path: z.string().optional(),
  /** What the user has stated, after a lookup in the registry. */
  resolved: locked.optional(),
  locked,
  locks: lockFile,
});
export type FlakeMetadata = z.infer<typeof metadata>;

/** Parses the command's JSON. Throws if the text is something else. */
export const parseFlakeMetadata = (text: string): FlakeMetadata => metadata.parse(JSON.parse(text));

/** Whether the flake has no input `site`. Nix then ignores the site, with only a warning. */
export const lacksSiteInput = ({ locks }: FlakeMetadata): boolean =>
  !Object.hasOwn(locks.nodes[locks.root]?.inputs ?? {}, "site");

/** Whether an input is a directory of another flake, such as `path:./tool`. */
export function isRelativeFlakeInput({ locked }: FlakeLockNode): boolean {
  return locked?.type === "path" && locked.path?.startsWith("/") === false;
}

/** The name of the node that an input leads to. `follows = ""` leads to the root. */
export function resolveFlakeInput(graph: LockGraph, input: string | string[]): string {
  if (typeof input === "string") return input;
  return input.reduce(
    (from, name) => resolveFlakeInput(graph, graph.nodes[from]?.inputs?.[name] ?? ""),
    graph.root,
  );
}

/**
 * Returns the locked inputs for the key of the cache. The node of `site` is emptied, because it has
 * another path in each pass. Throws if nothing identifies the content of an input, or if `written`,
 * the flake.lock, lacks a relative input: Nix gives that other attributes than the recorder does.
 */
export function lockedFlakeInputs({ locks }: FlakeMetadata, written?: unknown): LockGraph {
  const inFile = lockFile.safeParse(written).data?.nodes;
  const nodes = { ...locks.nodes, [resolveFlakeInput(locks, ["site"])]: {} };
  for (const [name, one] of Object.entries<FlakeLockNode>(nodes)) {
    if (one.locked === undefined || one.locked.narHash || one.locked.rev) continue;
    if (!isRelativeFlakeInput(one)) throw new Error(`the input ${name} has no hash`);
    if (!isDeepStrictEqual(one, inFile?.[name])) throw new Error(`flake.lock lacks ${name}`);
  }
  return { ...locks, nodes };
}

/** The attributes of `self` that describe the commit. */
export type FlakeRevision = Record<string, string | number | boolean | undefined>;

/**
 * Computes the attributes with which Nix describes the commit in `self`, so that we can call the
 * flake as Nix does. Nix leaves out `rev` while an input is overridden, as `site` always is.
 */
export function flakeRevision(tree: LockedTree): FlakeRevision {
  const { narHash, lastModified, dirtyRev, dirtyShortRev } = tree;
  const time = lastModified === undefined ? undefined : new Date(lastModified * 1000);
  const lastModifiedDate = time?.toISOString().slice(0, 19).replace(/\D/g, "");
  const submodules = tree.type === "git" ? tree.submodules === true : undefined;
  return { narHash, lastModified, lastModifiedDate, dirtyRev, dirtyShortRev, submodules };
}

/** Removes the flake's own relative inputs from the text of a flake.lock. Lix rejects them. */
export function withoutRelativeInputs(text: string): string {
  const graph = lockFile.parse(JSON.parse(text));
  const nodes = new Map(Object.entries(graph.nodes));
  const inputs = new Map(Object.entries(nodes.get(graph.root)?.inputs ?? {}));
  for (const [name, target] of inputs) {
    if (typeof target !== "string" || !isRelativeFlakeInput(nodes.get(target) ?? {})) continue;
    inputs.delete(name);
    nodes.delete(target);
  }
  nodes.set(graph.root, { inputs: Object.fromEntries(inputs) });
  return JSON.stringify({ ...graph, nodes: Object.fromEntries(nodes) });
}
