/**
 * The cache of evaluations on the operator's machine. A key covers what is known before an
 * evaluation: Nix, the locked inputs, and a system's part of the site. Its file has the last
 * results, each with its dependencies. A result is valid while none of them has changed.
 */
import { dirname } from "node:path";
import { z } from "zod";
import { cacheDirectory, readEntry, removeOldest, writeCache } from "../base/cache";
import type { Program } from "../base/programs";
import { messageOf } from "../contract/errors";
import type { Evaluated, SystemName } from "./batch";
import { Dependencies, dependency } from "./dependencies";
import type { Dependency } from "./dependencies";
import { hashOf, treeAt } from "./files";
import { RECORDER_CODE } from "./recorder";
import type { SiteInput } from "./siteInput";
import type { Snapshot } from "./source";

/** Version of the cached files. A new version does not find the files of an older one. */
const FORMAT = 7;
/** Branches and stacks that share a key each keep their result. */
const RESULTS_PER_KEY = 8;

const result = z.object({
  value: z.unknown(),
  warnings: z.array(z.string()),
  inheritedWarnings: z.array(z.string()),
  dependencies: z.array(dependency),
});
export type Result = z.infer<typeof result>;
const results = z.array(result);

/** What a result is about. The outline lists the systems that the flake has. */
export type Subject = SystemName | "outline";

/** A result that is no longer valid, and why. */
export interface Outdated {
  value: unknown;
  changed: Dependency[];
}

export class Cache {
  /** Why the cache cannot be written. Passes are slower then, but do not fail. */
  fault: string | undefined;
  private readonly directory = cacheDirectory("evaluations");
  private readonly dependencies: Dependencies;
  private readonly commonKey: string;
  private isWritten = false;

  /** Opens the cache for the current files, and computes the part that all keys have in common. */
  constructor(
    snapshot: Snapshot,
    private readonly site: SiteInput,
    nix: Program,
  ) {
    const { path, directory, inputs, revision } = snapshot;
    const tools = [FORMAT, treeAt(RECORDER_CODE), nix, dirname(path)];
    this.commonKey = hashOf([tools, directory, inputs, revision["submodules"]]);
    this.dependencies = new Dependencies(snapshot, site.digest);
  }

  /** The result that is valid for the current files, if there is one. */
  find(subject: Subject): Result | undefined {
    return this.resultsOf(subject).find((one) => this.isValid(one));
  }

  /** Returns a system's newest result and what has changed since, to explain an evaluation. */
  outdated(system: SystemName): Outdated | undefined {
    const [last] = this.resultsOf(system);
    if (last === undefined) return undefined;
    return { value: last.value, changed: this.dependencies.changedAmong(last.dependencies) };
  }

  /** Stores what Nix has computed, in place of other results for the current files. */
  store(subject: Subject, { value, warnings, inheritedWarnings, recording }: Evaluated): Result {
    const dependencies = this.dependencies.of(value, recording);
    const newest = { value, warnings, inheritedWarnings, dependencies };
    const others = this.resultsOf(subject).filter((one) => !this.isValid(one));
    this.attempt(() => {
      const kept = [newest, ...others].slice(0, RESULTS_PER_KEY);
      writeCache(this.directory, this.keyOf(subject), kept);
      this.isWritten = true;
    });
    return newest;
  }

  /** Removes the oldest files if this pass has made the cache too large. */
  trim(): void {
    if (this.isWritten) this.attempt(() => removeOldest(this.directory));
  }

  /** Whether a result can be reused, because all that Nix has read for it is unchanged. */
  private isValid({ dependencies }: Result): boolean {
    return this.dependencies.changedAmong(dependencies).length === 0;
  }

  /** Reads the stored results, newest first. None if their file is missing or damaged. */
  private resultsOf(subject: Subject): Result[] {
    return readEntry(this.directory, this.keyOf(subject), results) ?? [];
  }

  /**
   * Computes the key of a subject. A system's key has only its own part of the site, so that an
   * edit of another VM keeps it. The outline depends on the whole site.
   */
  private keyOf(subject: Subject): string {
    if (subject === "outline") return hashOf([this.commonKey, this.site.digest]);
    return hashOf([this.commonKey, subject.kind, subject.name, this.site.partOf(subject)]);
  }

  /** Runs a write, and keeps its error in `fault`: a pass must also work without a cache. */
  private attempt(write: () => void): void {
    try {
      write();
    } catch (error) {
      this.fault ??= messageOf(error);
    }
  }
}
