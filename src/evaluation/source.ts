/**
 * Finds the snapshot of a flake: its current files in the store, its revision and its inputs.
 *
 * - A pass evaluates a snapshot of the repository in the Nix store, and a private site with a fixed
 *   time. Edits and other runs cannot change either.
 * - Nix remembers a snapshot by its commit, but `git submodule update` or a filter of Git changes
 *   files within one commit. If the work tree differs or has submodules, `nix flake prefetch` takes
 *   a new one. It also does that for Nix 2.35 and lazy trees, which otherwise take none.
 * - The recorder turns lazy trees off. A system is evaluated again if its process was killed before
 *   it wrote the derivations. Lix gets a flake.lock without the relative inputs, which it rejects.
 */
import { existsSync, mkdtempSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { readJson } from "../base/files";
import { InputError, errorText } from "../contract/errors";
import { decodeFlakePath, encodeNixPath } from "../site/flakePath";
import { ancestorDirectories } from "../base/project";
import { digestPath, listPathsBelow, fileTypeAt } from "./files";
import {
  lockedFlakeInputs,
  lacksSiteInput,
  parseFlakeMetadata,
  flakeRevision,
  withoutRelativeInputs,
} from "./metadata";
import type { LockGraph, FlakeMetadata, FlakeRevision } from "./metadata";
import { nixErrorSummary, prefetchFlake, readFlakeMetadata } from "./nix";
import type { NixFlakeRefs, RunShell } from "./nix";

export interface FlakeSnapshot {
  /** The store path of the repository. An edit during the pass does not change it. */
  path: string;
  /** The flake's directory and its flake.nix, relative to `path`. */
  directory: string;
  flakeFile: string;
  revision: FlakeRevision;
  inputs: LockGraph;
}

interface FlakeSource {
  /** For a plain evaluation. */
  references: NixFlakeRefs;
  /** Without it nothing is cached, and `fault` says why. */
  snapshot?: FlakeSnapshot;
  fault?: string;
  note?: string;
}

/** The hash in a snapshot's store path. A result that contains it changes with any file. */
export const snapshotStoreHash = ({ path }: FlakeSnapshot): string => basename(path).slice(0, 32);

/**
 * Asks Nix for the snapshot of a flake. Rejects only if the flake has no input `site`: the
 * evaluation reports its other faults. `scratch` is a directory that lasts for the pass.
 */
export async function findFlakeSnapshot(
  inspect: RunShell,
  stated: NixFlakeRefs,
  scratch: string,
): Promise<FlakeSource> {
  try {
    return await identify(inspect, stated, scratch).catch(async (error: unknown) => {
      // Lix rejects the entry that Nix writes for `path:./site`, and can make its own.
      if (!/lock file contains mutable lock/.test(errorText(error))) throw error;
      const lock = join(scratch, "flake.lock");
      writeFileSync(lock, withoutRelativeInputs(await lockFileOf(inspect, stated.flake)));
      return identify(inspect, { ...stated, lock }, scratch);
    });
  } catch (error) {
    if (error instanceof InputError) throw error;
    const cause = nixErrorSummary(errorText(error));
    const remedy = "run `nix flake lock`, and check that `nix flake prefetch` works";
    return { references: stated, fault: `Nix cannot identify the flake (${cause}); ${remedy}` };
  }
}

/**
 * Reads the flake's metadata, and makes sure that the store has its current files. If Nix remembers
 * other files for this commit, the result refers to the current ones, and has a note for the user.
 * Rejects with Nix's message.
 */
async function identify(
  inspect: RunShell,
  stated: NixFlakeRefs,
  scratch: string,
): Promise<FlakeSource> {
  const found = parseFlakeMetadata(await readFlakeMetadata(inspect, stated));
  if (lacksSiteInput(found)) throw new InputError(withoutInput(stated.flake));
  const workTree = workTreeOf(found);
  const url = workTree === undefined ? found.url : withoutRevision(found.url);
  const stored = storedTree(found);
  // Nix remembers a work tree by its commit. A submodule or a filter of Git can change it since.
  const isCurrent = stored && (workTree === undefined || hasFilesOf(workTree, stored.storePath));
  const { storePath: path, hash } = isCurrent
    ? stored
    : await prefetchFlake(inspect, url, workTree && mkdtempSync(join(scratch, "cache-")));
  if (!existsSync(path)) throw new Error("its Nix store is not on this machine");

  const { dir: directory = "", lastModified, narHash = hash } = found.locked;
  const snapshot = {
    path,
    directory,
    flakeFile: join(directory, "flake.nix"),
    revision: flakeRevision({ ...found.locked, narHash: hash }),
    inputs: lockedFlakeInputs(found, readJson(join(path, directory, "flake.lock"))),
  };
  if (workTree === undefined || hash === narHash) return { references: stated, snapshot };
  const flake = pathReference(path, { lastModified, dir: directory });
  return { references: { ...stated, flake }, snapshot, note: staleText(workTree) };
}

/**
 * Whether the files of a store path are unchanged in the work tree, so that Nix need not add them
 * again. False with submodules, which can also gain files within one commit.
 */
function hasFilesOf(workTree: string, storePath: string): boolean {
  if (existsSync(join(workTree, ".gitmodules"))) return false;
  return listPathsBelow(storePath)
    .filter((path) => fileTypeAt(join(storePath, path)) !== "directory")
    .every((path) => digestPath(join(storePath, path)) === digestPath(join(workTree, path)));
}

/** Resolves the symbolic links in the reference of a local flake, because Nix refuses them. */
export function resolveFlakeSymlinks(flake: string): string {
  const [, scheme, stated = "", rest = ""] =
    /^((?:path|git\+file):(?:\/\/)?)?(\/[^?#]*)(.*)$/.exec(flake) ?? [];
  const path = scheme === undefined ? stated : decodeFlakePath(stated);
  if (!existsSync(path)) return flake;
  const real = realpathSync(path);
  return (scheme === undefined ? real : scheme + encodeNixPath(real)) + rest;
}

/** Builds the flake reference `path:PATH?NAME=VALUE`, without empty parameters. */
function pathReference(
  path: string,
  parameters: Record<string, string | number | undefined>,
): string {
  const query = Object.entries(parameters).flatMap(([name, value = ""]) =>
    value === "" ? [] : `${name}=${encodeURIComponent(value)}`,
  );
  return `path:${encodeNixPath(path)}?${query.join("&")}`.replace(/\?$/, "");
}

/** The flake's tree if it is in the store. Nix 2.35 and lazy trees add it only on request. */
function storedTree({ path = "", locked: { narHash } }: FlakeMetadata) {
  return narHash !== undefined && existsSync(path) ? { storePath: path, hash: narHash } : undefined;
}

/**
 * The directory of the local repository whose working files Nix reads. Undefined for any other
 * flake, or if the user has stated a branch or a commit.
 */
function workTreeOf({ locked, resolved = locked }: FlakeMetadata): string | undefined {
  const path = /^file:(?:\/\/)?(\/[^?#]*)/.exec(resolved.url ?? "")?.[1];
  const isWorkTree =
    ["git", "hg"].includes(resolved.type) && !("ref" in resolved || "rev" in resolved);
  return isWorkTree && path !== undefined ? decodeFlakePath(path) : undefined;
}

/**
 * Removes the commit from a locked reference, so that Nix reads the work tree. Other parameters,
 * such as `submodules`, stay.
 */
const withoutRevision = (url: string): string =>
  url.replace(/(?<=[?&])(ref|rev|narHash)=[^&]*&?/g, "").replace(/[?&]$/, "");

/** Reads the text of a flake's flake.lock from the store, for a Nix that refuses to parse it. */
async function lockFileOf(inspect: RunShell, flake: string): Promise<string> {
  const { storePath } = await prefetchFlake(inspect, flake);
  const [path = "", query] = flake.split("?");
  const above = path.startsWith("/") ? ancestorDirectories(path) : [];
  const nearestWith = (name: string) => above.find((one) => existsSync(join(one, name)));
  const own = nearestWith("flake.nix");
  const root = nearestWith(".git") ?? own;
  const directory = new URLSearchParams(query).get("dir") ?? relative(root ?? "", own ?? "");
  return readFileSync(join(storePath, directory, "flake.lock"), "utf8");
}

/** The note for a user whose own Nix commands would see outdated files. */
const staleText = (workTree: string): string =>
  `Nix has other files for this commit than ${workTree} has now. The plan follows your files; ` +
  "for your own Nix commands, commit the changes of submodules, and run " +
  "`rm ~/.cache/nix/fetcher-cache-*`";

/** The error for a flake that lacks the input `site`, with the remedy. */
const withoutInput = (flake: string): string =>
  `${flake}: its flake.nix has no input \`site\`, so the site file would have no effect; add ` +
  '`inputs.site = { url = "path:./site"; flake = false; };`, commit the empty site of the ' +
  "template as site/site.json, and pass `site` to mkSite";
