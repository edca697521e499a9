/**
 * The resources that the program of this run has registered. All provider processes of a run share
 * them. When a `Provider` resource is replaced, one process has the old configuration and another
 * one the new. The engine may then delete a resource through the old process after the program has
 * registered it through the new one.
 */
import { createHash } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ProviderError, messageOf } from "../base/errors";
import {
  makePrivateDirectory,
  privateDirectories,
  removePrivateDirectory,
} from "../base/privateDirectory";

export class RegisteredResources {
  private directory: string | undefined;

  /** `engine`: the address of the engine, which all provider processes of a run have. */
  constructor(private readonly engine: string) {}

  /** `object`: what the resource stands for, as `objectOf` in resource.ts names it. */
  add(urn: string, object: string | undefined): void {
    try {
      const directory = (this.directory ??= makePrivateDirectory(tmpdir()));
      for (const file of this.filesOf(urn, object)) writeFileSync(join(directory, file), "");
    } catch (error) {
      throw new ProviderError(
        "operation",
        `cannot record the resources of this run: ${messageOf(error)}`,
        "Set TMPDIR to a directory that is writable.",
      );
    }
  }

  /** Whether the program has registered the resource. Ignores files of earlier runs. */
  has(urn: string, object: string | undefined): boolean {
    const files = this.filesOf(urn, object);
    return privateDirectories().some(
      ({ path, isLive }) => isLive && files.some((file) => existsSync(join(path, file))),
    );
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
    return names.map((text) => createHash("sha256").update(`${this.engine} ${text}`).digest("hex"));
  }
}
