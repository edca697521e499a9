/**
 * Writes the recorder: a flake that evaluates the user's flake, and prints what it reads. Its
 * inputs are the files of the user's flake and of each locked input. Its code is in recorder/.
 *
 * - If a system imports, reads, lists, filters or looks for a path, it depends on that content,
 *   listing or type, also behind symbolic links. The source: its own builtins, which `scopedImport`
 *   gives each file.
 * - If a system copies a path to the Nix store, as in `"${./path}"`, it depends on everything below
 *   the path. The source: Nix's verbose log.
 * - If a system contains the store path of the whole repository, as in `"${self}"`, it depends on
 *   all files, because each of them changes the hash in that path. The source: the derivations in
 *   that log, and the output.
 * - If a system takes a part or a digest of that hash, it depends on all files. The source: its
 *   string builtins: their result differs with another hash.
 * - If a system only tests the beginning of that path, as `lib.hasPrefix` does, it depends on no
 *   further file. The source: a second evaluation with another hash, which gives the same system.
 * - If a system gives that path to a fetcher, or uses `getFlake` or an unknown builtin, it depends
 *   on all files, because these reads are not reported. The source: its own builtins.
 * - If a system uses `self` or a relative input, it depends on whether there are uncommitted
 *   changes. The test `self ? dirtyRev` leaves no trace, so any use counts as that test. The
 *   source: a trace on the value.
 * - If a system uses `self.lastModified` or the like, it depends on that value. The source: a trace
 *   on the value.
 * - If a system reads `site` or a system outside of `mkSite`, or joins two of its calls, it depends
 *   on the whole site. The source: a trace on the value.
 *
 * Where the recorder cannot be sure, the pass falls back, and prints why:
 *
 * - Once for each `nix`, it reads a file in each way, twice, so that Nix's fetcher cache is warm.
 *   If a read is not reported, each system depends on all files, the revision and the site.
 * - If it fails, Nix evaluates the remaining systems plainly, so an error always comes from plain
 *   Nix. The same goes for an impure flake, and for an input that the recorder cannot reproduce.
 *   These results are not cached.
 */
import { mkdtempSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { codeDirectory } from "../base/packageFiles";
import { encodeNixPath } from "../site/flakePath";
import { isRelativeFlakeInput, resolveFlakeInput } from "./metadata";
import type { LockGraph, FlakeLockNode } from "./metadata";
import { readFlakeNixConfig } from "./nix";
import type { NixFlakeRefs, RunShell } from "./nix";
import { snapshotStoreHash } from "./source";
import type { FlakeSnapshot } from "./source";

/** The recorder's Nix files. */
export const NIX_RECORDER_DIRECTORY = join(codeDirectory(), "src", "evaluation", "recorder");
const NODE_KEYS = ["inputs", "locked", "original", "flake", "parent"];

/**
 * What each system depends on besides its reads: its own `parts` of the site, the whole `site`, or
 * `all` that can reach Nix. `proof` evaluates recorder/proof.nix in place of the user's flake.
 */
export interface NixRecorderOptions {
  mode: "parts" | "site" | "all" | "proof";
  cutsOtherHash?: boolean;
}

/** The flake and site of a pass, its temporary directory, and the commands of `evaluateSite`. */
export interface NixRecorderJob {
  snapshot: FlakeSnapshot;
  site: string;
  scratch: string;
  run: RunShell;
  inspect: RunShell;
}

/** Writes the recorder below `scratch`, and returns the references that Nix evaluates. */
export async function writeRecorderFlake(
  { snapshot, site, scratch, inspect }: NixRecorderJob,
  options: NixRecorderOptions,
): Promise<NixFlakeRefs> {
  const directory = mkdtempSync(join(scratch, "recorder-"));
  const write = (name: string, text: string): void => writeFileSync(join(directory, name), text);
  for (const name of readdirSync(NIX_RECORDER_DIRECTORY)) {
    write(name, readFileSync(join(NIX_RECORDER_DIRECTORY, name), "utf8"));
  }
  const sources = sourcesOf(snapshot);
  const nixConfig = await readFlakeNixConfig(inspect, join(snapshot.path, snapshot.flakeFile));
  write("flake.nix", flakeText([...sources.keys(), "site"], nixConfig));
  write("flake.lock", lockText(sources));
  write("settings.json", JSON.stringify({ ...settingsOf(snapshot), ...options }));
  return { flake: `path:${encodeNixPath(directory)}`, site, recordedFile: snapshot.flakeFile };
}

/** The name of the recorder's input that has the files of a node. */
const sourceName = ({ nodes }: LockGraph, node: string): string =>
  `input${Object.keys(nodes).indexOf(node)}`;

/**
 * Lists the recorder's inputs with their lock entries: the user's repository, and each input of it.
 * A relative input needs none, because its files are part of another.
 */
function sourcesOf({ path, revision, inputs }: FlakeSnapshot): Map<string, object> {
  const sources = new Map<string, object>();
  sources.set("snapshot", { type: "path", path, narHash: revision["narHash"] });
  for (const [name, node] of Object.entries(inputs.nodes)) {
    if (node.locked === undefined || isRelativeFlakeInput(node)) continue;
    sources.set(sourceName(inputs, name), { ...node.locked, dir: undefined });
  }
  return sources;
}

/** Builds the recorder's flake.nix. Its inputs need no URL: they are locked or overridden. */
function flakeText(inputs: string[], nixConfig: string): string {
  return `{
  nixConfig = ${nixConfig};
  ${inputs.map((name) => `inputs.${name}.flake = false;`).join("\n  ")}
  outputs = sources: import ./. sources;
}`;
}

/** Builds the recorder's flake.lock, so that Nix fetches the user's versions, and only on use. */
function lockText(sources: Map<string, object>): string {
  const inputs: Record<string, string> = {};
  const nodes: Record<string, object> = { root: { inputs } };
  for (const [id, locked] of sources) {
    inputs[id] = id;
    nodes[id] = { flake: false, locked, original: { type: "indirect", id } };
  }
  return JSON.stringify({ version: 7, root: "root", nodes });
}

/** Builds settings.json: what recorder/default.nix needs to call the user's flake as Nix would. */
function settingsOf(snapshot: FlakeSnapshot): object {
  const { inputs, revision, flakeFile, directory } = snapshot;
  const nodes = new Map<string, object>();
  for (const [name, node] of Object.entries(inputs.nodes)) {
    const settings = nodeSettings(inputs, name, node);
    nodes.set(name, name === inputs.root ? { ...settings, directory } : settings);
  }
  return {
    snapshot: snapshot.path,
    hash: snapshotStoreHash(snapshot),
    flakeFile,
    revision,
    root: inputs.root,
    site: resolveFlakeInput(inputs, ["site"]),
    nodes: Object.fromEntries(nodes),
  };
}

/** Describes the files and inputs of a node of flake.lock. Throws if it has an unknown key. */
function nodeSettings(graph: LockGraph, name: string, node: FlakeLockNode): object {
  const unknown = Object.keys(node).find((key) => !NODE_KEYS.includes(key));
  if (unknown !== undefined) throw new Error(`the input ${name} has \`${unknown}\``);
  const inputs = Object.entries(node.inputs ?? {}).map(([input, target]): [string, string] => [
    input,
    resolveFlakeInput(graph, target),
  ]);
  const place = isRelativeFlakeInput(node)
    ? { parent: parentOf(graph, name, node), path: node.locked?.path }
    : { source: sourceName(graph, name) };
  return {
    ...place,
    directory: node.locked?.dir ?? "",
    isFlake: node.flake !== false,
    inputs: Object.fromEntries(inputs),
  };
}

/**
 * Finds the flake at which the path of a relative input starts. Older locks do not say, and then it
 * is the one that has this input.
 */
function parentOf(graph: LockGraph, name: string, { parent }: FlakeLockNode): string | undefined {
  if (parent !== undefined) return resolveFlakeInput(graph, parent);
  const nodes = Object.entries(graph.nodes);
  return nodes.find(([, { inputs = {} }]) => Object.values(inputs).includes(name))?.[0];
}
