/**
 * The resources that the program of this run has registered. All provider processes of a run share
 * them. When a `Provider` resource is replaced, one process has the old configuration and another
 * one the new. The engine may then delete a resource through the old process after the program has
 * registered it through the new one.
 */
import { appendFileSync, existsSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ProviderError, errorText } from "../../base/errors";
import { tryReadFile } from "../../base/files";
import { sha256 } from "../../base/hash";
import {
  makePrivateDirectory,
  listPrivateDirectories,
  removePrivateDirectory,
} from "../../base/privateDirectory";

const UNREAD = "unread objects";
const LOSSES = "losses of a destroy";
const CLUSTERS = "clusters of the plugin kubernetes";
const ANY = "any resource";

const linesOf = (file: string): string[] => tryReadFile(file)?.match(/.+/g) ?? [];

export class RegisteredResources {
  private directory: string | undefined;

  /** `engine`: the address of the engine, which all provider processes of a run have. */
  constructor(private readonly engine: string) {}

  /** `object`: what the resource stands for, as `objectOf` in resource.ts names it. */
  add(urn: string, object: string | undefined): void {
    for (const file of [...this.filesOf(urn, object), this.fileOf(ANY)]) this.append(file, "");
  }

  /** False in a destroy. */
  hasAny(): boolean {
    return this.has(ANY, undefined);
  }

  /** Whether the program has registered the resource. Ignores files of earlier runs. */
  has(urn: string, object: string | undefined): boolean {
    const files = this.filesOf(urn, object);
    return listPrivateDirectories().some(
      ({ path, isLive }) => isLive && files.some((file) => existsSync(join(path, file))),
    );
  }

  /** Records that the refresh of this run could not read the object. */
  addUnread(object: string): void {
    this.append(this.fileOf(UNREAD), `${object}\n`);
  }

  /** What the running processes of this run could not read. */
  unread(): string[] {
    return this.sharedFiles(UNREAD).flatMap(linesOf);
  }

  /** Records what a destroy would lose with a resource that the refresh has read. */
  addLoss(loss: string): void {
    this.append(this.fileOf(LOSSES), `${loss}\n`);
  }

  /** What the running processes of this run have recorded with `addLoss`. */
  losses(): string[] {
    return this.sharedFiles(LOSSES).flatMap(linesOf);
  }

  /** Makes this process clean up after the plugin of a cluster: pluginKubeconfigs.ts. */
  addCluster(cluster: string): void {
    this.append(this.fileOf(CLUSTERS), `${cluster}\n`);
  }

  /** Takes the clusters of the other processes, which the engine may end in the middle of a run. */
  takeOverClusters(): void {
    for (const file of this.sharedFiles(CLUSTERS)) {
      const clusters = linesOf(file);
      rmSync(file, { force: true });
      for (const one of clusters) this.addCluster(one);
    }
  }

  /** The clusters after which this process cleans up. */
  clusters(): string[] {
    return this.directory === undefined ? [] : linesOf(join(this.directory, this.fileOf(CLUSTERS)));
  }

  /** Removes what this process has added. */
  clear(): void {
    if (this.directory !== undefined) removePrivateDirectory(this.directory);
    this.directory = undefined;
  }

  /**
   * The names of the empty files that represent the resource: one for its URN, and one for its
   * object. The state can have the object under another URN, after a change of its parent, or after
   * `refresh --run-program` with a rename that no `up` has made.
   */
  private filesOf(urn: string, object: string | undefined): string[] {
    const names = object === undefined ? [urn] : [urn, object];
    return names.map((text) => this.fileOf(text));
  }

  /** Where each running process would have the list with this name. */
  private sharedFiles(name: string): string[] {
    const directories = listPrivateDirectories().filter(({ isLive }) => isLive);
    return directories.map(({ path }) => join(path, this.fileOf(name)));
  }

  private fileOf(text: string): string {
    return sha256(`${this.engine} ${text}`);
  }

  private append(file: string, text: string): void {
    try {
      appendFileSync(join((this.directory ??= makePrivateDirectory(tmpdir())), file), text);
    } catch (error) {
      throw new ProviderError(
        "operation",
        `cannot record the resources of this run: ${errorText(error)}`,
        "Set TMPDIR to a directory that is writable.",
      );
    }
  }
}
