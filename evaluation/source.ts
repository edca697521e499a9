/** Which files a flake has now, and how Nix gets exactly these. */
import { existsSync, lstatSync, mkdtempSync, readFileSync } from "node:fs";
import { realpathSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { InputError, messageOf } from "../contract/errors";
import { decodePath, encodePath } from "../site/flakePath";
import { upward } from "../base/project";
import { identityOf, lacksSite, parseMetadata, withoutRelativeInputs } from "./identity";
import type { Identity, Metadata } from "./identity";
import { causeIn, metadata, prefetch } from "./nix";
import type { References, Run } from "./nix";
import { kindAt, pathsBelow } from "./tree";

export interface Source {
  /** The flake itself. */
  references: References;
  /** Without it nothing is cached, and `fault` says why. */
  identity?: Identity;
  fault?: string;
  note?: string;
  /**
   * Starts to watch a work tree, which Nix reads again in each process. The result tells whether it
   * has had the content of `identity` since then.
   */
  watch?: () => () => Promise<boolean>;
}

/**
 * The evaluation itself reports faults of the flake, except a missing input `site`, which would not
 * make it fail. `scratch` is a directory that lasts for the pass.
 */
export async function sourceOf(inspect: Run, stated: References, scratch: string): Promise<Source> {
  try {
    return await identify(inspect, stated, scratch).catch(async (error: unknown) => {
      // Lix rejects the entry that Nix writes for `path:./site`, and can make its own.
      if (!/lock file contains mutable lock/.test(messageOf(error))) throw error;
      const lock = join(scratch, "flake.lock");
      writeFileSync(lock, withoutRelativeInputs(await lockFileOf(inspect, stated.flake)));
      return identify(inspect, { ...stated, lock }, scratch);
    });
  } catch (error) {
    if (error instanceof InputError) throw error;
    const cause = causeIn(messageOf(error));
    const remedy = "run `nix flake lock`, and check that `nix flake prefetch` works";
    return { references: stated, fault: `Nix cannot identify the flake (${cause}); ${remedy}` };
  }
}

async function identify(inspect: Run, stated: References, scratch: string): Promise<Source> {
  const found = parseMetadata(await metadata(inspect, stated));
  if (lacksSite(found)) throw new InputError(withoutInput(stated.flake));
  const workTree = workTreeOf(found);
  const url = workTree === undefined ? found.url : withoutRevision(found.url);
  // Nix remembers a work tree by its commit. A submodule or a filter of Git can change it since.
  const cache = workTree && mkdtempSync(join(scratch, "cache-"));
  const stored = cache === undefined ? storedTree(found) : undefined;
  const { storePath, hash } = stored ?? (await prefetch(inspect, url, cache));
  const locked = { ...found.locked, narHash: hash };
  const isStale =
    workTree !== undefined &&
    hash !== (found.locked.narHash ?? (await prefetch(inspect, url)).hash);

  if (isStale || (locked.type === "path" && existsSync(storePath))) {
    const { lastModified, dir } = locked;
    return {
      references: { ...stated, flake: pathReference(storePath, { lastModified, dir }) },
      identity: identityOf(
        found.locks,
        { type: "path", narHash: hash, lastModified, dir },
        storePath,
      ),
      ...(isStale && { note: staleText(workTree) }),
    };
  }
  const identity = identityOf(found.locks, locked, storePath);
  if (workTree === undefined) return { references: { ...stated, flake: found.url }, identity };
  const watch = (): (() => Promise<boolean>) => {
    const before = changeTimes(storePath, workTree);
    return async () =>
      isDeepStrictEqual((await sourceOf(inspect, stated, scratch)).identity, identity) &&
      isDeepStrictEqual(changeTimes(storePath, workTree), before);
  };
  return { references: stated, identity, watch };
}

/** Nix refuses a local flake behind a symbolic link. */
export function withoutLinks(flake: string): string {
  const [, scheme, stated = "", rest = ""] =
    /^((?:path|git\+file):(?:\/\/)?)?(\/[^?#]*)(.*)$/.exec(flake) ?? [];
  const path = scheme === undefined ? stated : decodePath(stated);
  if (!existsSync(path)) return flake;
  const real = realpathSync(path);
  return (scheme === undefined ? real : scheme + encodePath(real)) + rest;
}

export function pathReference(
  path: string,
  parameters: Record<string, string | number | undefined>,
): string {
  const query = Object.entries(parameters).flatMap(([name, value = ""]) =>
    value === "" ? [] : `${name}=${encodeURIComponent(value)}`,
  );
  return `path:${encodePath(path)}?${query.join("&")}`.replace(/\?$/, "");
}

/** Since 2.35 and with lazy trees, Nix copies a tree to the store only on request. */
function storedTree({ path = "", locked: { narHash } }: Metadata) {
  return narHash !== undefined && existsSync(path) ? { storePath: path, hash: narHash } : undefined;
}

/** The local repository, unless the user has stated a branch or a commit of it. */
function workTreeOf({ locked, resolved = locked }: Metadata): string | undefined {
  const path = /^file:(?:\/\/)?(\/[^?#]*)/.exec(resolved.url ?? "")?.[1];
  const isWorkTree =
    ["git", "hg"].includes(resolved.type) && !("ref" in resolved || "rev" in resolved);
  return isWorkTree && path !== undefined ? decodePath(path) : undefined;
}

/** Unlike the stated reference, the locked one has the settings of `inputs.self`. */
const withoutRevision = (url: string): string =>
  url.replace(/(?<=[?&])(ref|rev|narHash)=[^&]*&?/g, "").replace(/[?&]$/, "");

/** They reveal an edit that was undone. */
function changeTimes(source: string, workTree: string): (bigint | undefined)[] {
  const options = { bigint: true, throwIfNoEntry: false } as const;
  return pathsBelow(source)
    .filter((path) => kindAt(source, path) !== "directory")
    .map((path) => lstatSync(join(workTree, path), options)?.ctimeNs);
}

async function lockFileOf(inspect: Run, flake: string): Promise<string> {
  const { storePath } = await prefetch(inspect, flake);
  const [path = "", query] = flake.split("?");
  const above = path.startsWith("/") ? upward(path) : [];
  const [own, root = own] = ["flake.nix", ".git"].map((name) =>
    above.find((one) => existsSync(join(one, name))),
  );
  const directory = new URLSearchParams(query).get("dir") ?? relative(root ?? "", own ?? "");
  return readFileSync(join(storePath, directory, "flake.lock"), "utf8");
}

const staleText = (workTree: string): string =>
  `Nix has other files for this commit than ${workTree} has now. The plan follows your files; ` +
  "for your own Nix commands, commit the changes of submodules, and run " +
  "`rm ~/.cache/nix/fetcher-cache-*`";

const withoutInput = (flake: string): string =>
  `${flake}: its flake.nix has no input \`site\`, so the site file would have no effect; add ` +
  '`inputs.site = { url = "path:./site"; flake = false; };`, commit the empty site of the ' +
  "template as site/site.json, and pass `site` to mkSite";
