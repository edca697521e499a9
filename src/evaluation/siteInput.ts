/** The directory that overrides the flake's input `site`. */
import { cpSync, lstatSync, lutimesSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { tryReadFile } from "../base/files";
import { encodeNixPath } from "../site/flakePath";
import type { NixosSystemName } from "./batch";
import { listPathsBelow, digestFileTree } from "./files";

/** A flake can read the newest time of the files as `lastModified`, so it is always the same. */
const MODIFIED_SECONDS = 1;

export interface SiteInput {
  /** For `--override-input`. */
  reference: string;
  /** Of all its files. */
  digest: string;
  /** What mkSite gives a system of the site. */
  partOf: (system: NixosSystemName) => unknown;
}

const byName = z.record(z.string(), z.unknown());
const siteJson = z.looseObject({ machines: byName, hypervisors: byName });

/**
 * Writes the site's files for Nix. Each changed file is replaced atomically, because another run
 * may read it. All get a fixed time, so that equal sites evaluate equally.
 */
export function writeSiteInput(directory: string, files: Record<string, string>): void {
  mkdirSync(directory, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    if (tryReadFile(join(directory, name)) === text) continue;
    // Beside the directory, since Nix hashes everything in it.
    const unfinished = `${directory}.${process.pid}`;
    writeFileSync(unfinished, text);
    renameSync(unfinished, join(directory, name));
  }
  for (const path of [".", ...listPathsBelow(directory)].map((one) => join(directory, one))) {
    if (lstatSync(path).mtimeMs === MODIFIED_SECONDS * 1000) continue;
    lutimesSync(path, MODIFIED_SECONDS, MODIFIED_SECONDS);
  }
}

/**
 * Writes the site to a directory of this pass, because another run may change the shared one.
 * Returns its reference for Nix, and its content for the keys of the cache.
 */
export function copySite(shared: string, own: string, files: Record<string, string>): SiteInput {
  cpSync(shared, own, { recursive: true, dereference: true });
  writeSiteInput(own, files);
  const { machines, hypervisors, ...rest } = siteJson.parse(JSON.parse(files["site.json"] ?? ""));
  const hosts = byName.parse(JSON.parse(files["hosts.json"] ?? ""));
  return {
    reference: `path:${encodeNixPath(own)}`,
    digest: digestFileTree(own),
    partOf: ({ kind, name }) =>
      kind === "machines" ? [rest, machines[name]] : [rest, hypervisors[name], hosts[name]],
  };
}
