/**
 * Decides whether a cached evaluation is still valid. A dependency is something that Nix has read,
 * with a digest of what it has found: for example `type extra.nix` and "missing". The digest is
 * computed again from the snapshot, which is the repository's current files in the store.
 */
import { readlinkSync, realpathSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { z } from "zod";
import { tryReadFile } from "../base/files";
import { getOrCreate } from "../contract/collections";
import { unlessThrown } from "../contract/errors";
import { digestPath, hashJson, digestFileTree, fileTypeAt } from "./files";
import { nixFileReadSchema } from "./reads";
import type { NixFileRead, RecordedReads } from "./reads";
import { snapshotStoreHash } from "./source";
import type { FlakeSnapshot } from "./source";

export const nixDependencySchema = nixFileReadSchema.extend({ digest: z.string() });
export type NixDependency = z.infer<typeof nixDependencySchema>;

export class NixReadDigests {
  /** Systems share most of their reads and derivations, so each is examined once. */
  private readonly digests = new Map<string, string>();
  private readonly cleanDerivations = new Set<string>();

  constructor(
    private readonly snapshot: FlakeSnapshot,
    private readonly siteDigest: string,
  ) {}

  /** Lists the dependencies of a value that Nix has just computed, to be cached with it. */
  of(value: unknown, { reads, derivations }: RecordedReads): NixDependency[] {
    const all = [...reads];
    const name = this.findSnapshotPath(value, derivations);
    if (name !== undefined) all.push({ kind: "snapshot", name, isInherited: false });
    return all.map((one) => ({ ...one, digest: this.digestOf(one) }));
  }

  /** The dependencies whose read would now have another result. */
  changedAmong(dependencies: NixDependency[]): NixDependency[] {
    return dependencies.filter((one) => one.digest !== this.digestOf(one));
  }

  /**
   * Names the derivation or the output that contains the snapshot's store path, if any does. Such a
   * system changes with any file, although `"${self}/file"` reads none. A derivation that cannot be
   * read counts too. A warning does not, because it changes no system.
   */
  private findSnapshotPath(value: unknown, derivations: string[]): string | undefined {
    const hash = snapshotStoreHash(this.snapshot);
    for (const path of derivations) {
      if (this.cleanDerivations.has(path)) continue;
      if (tryReadFile(path)?.includes(hash) === false) this.cleanDerivations.add(path);
      else return `the derivation ${basename(path, ".drv").replace(/^\w+-/, "")}`;
    }
    const json = JSON.stringify(value, (key, part: unknown) => (key === "warnings" ? [] : part));
    return json.includes(hash) ? "the output" : undefined;
  }

  /** The digest of what a read finds in the current snapshot. It is computed once for a pass. */
  private digestOf(one: NixFileRead): string {
    const key = `${one.kind} ${one.name}`;
    return getOrCreate(this.digests, key, () => hashJson([this.resultOf(one)]));
  }

  /** Repeats a read without Nix. The value changes whenever Nix would find something else. */
  private resultOf({ kind, name }: NixFileRead): unknown {
    const { path, revision } = this.snapshot;
    switch (kind) {
      case "type":
        return this.examine(name, fileTypeAt);
      case "content":
        return this.examine(name, digestPath);
      case "tree":
        return this.examine(name, digestFileTree);
      case "import":
        return importedBy(path, name).map((one) => this.examine(one, fileAt));
      case "self":
        return name === "isDirty" ? revision["dirtyRev"] !== undefined : revision[name];
      case "site":
        return this.siteDigest;
      case "snapshot":
        return path;
      case "all":
        return [path, revision, this.siteDigest];
    }
  }

  /**
   * Describes a path of the repository and the target of its symbolic links, so that a change of
   * either is noticed. A target outside of the repository is a store path, which never changes.
   */
  private examine(name: string, describe: (path: string) => string): unknown {
    const root = realpathSync.native(this.snapshot.path);
    const path = join(root, name);
    const target = unlessThrown(() => realpathSync.native(path)) ?? path;
    if (target === path) return describe(path);
    const isInside = `${target}/`.startsWith(`${root}/`);
    return [describe(path), relative(root, target), isInside && describe(target)];
  }
}

/** A digest of a file or link. Empty for a directory, because `import` does not list it. */
const fileAt = (path: string): string => (fileTypeAt(path) === "directory" ? "" : digestPath(path));

/**
 * Lists the paths that an `import` may read: the path, each link that it leads through, and the
 * default.nix of each. Like Nix, it follows a link without resolving the directories above it.
 */
function importedBy(root: string, name: string): string[] {
  const paths = new Set([join(root, name)]);
  for (const path of paths) {
    if (fileTypeAt(path) === "link") paths.add(resolve(dirname(path), readlinkSync(path)));
  }
  return [...paths]
    .map((path) => relative(root, path))
    .filter((path) => !path.startsWith("../"))
    .flatMap((path) => [path, join(path, "default.nix")]);
}
