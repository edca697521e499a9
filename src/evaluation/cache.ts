/**
 * The cache of evaluations on the operator's machine. A key covers what is known before an
 * evaluation: Nix, the locked inputs, and a system's part of the site. Its file has the last
 * results, each with its dependencies. A result is valid while none of them has changed.
 */
import { dirname } from "node:path";
import { z } from "zod";
import { cacheDirectory, readEntry, pruneCache, writeCacheEntry } from "../base/cache";
import type { Program } from "../base/programs";
import { errorText } from "../contract/errors";
import type { NixEvalResult, NixosSystemName } from "./batch";
import { NixReadDigests, nixDependencySchema } from "./dependencies";
import type { NixDependency } from "./dependencies";
import { hashJson, digestFileTree } from "./files";
import type { RecordedReads } from "./reads";
import { NIX_RECORDER_DIRECTORY } from "./recorder";
import type { SiteInput } from "./siteInput";
import type { FlakeSnapshot } from "./source";

/** Version of the cached files. A new version does not find the files of an older one. */
const FORMAT = 7;
/** Branches and stacks that share a key each keep their result. */
const RESULTS_PER_KEY = 8;

const result = z.object({
  value: z.unknown(),
  warnings: z.array(z.string()),
  inheritedWarnings: z.array(z.string()),
  dependencies: z.array(nixDependencySchema),
});
export type CachedResult = z.infer<typeof result>;
const results = z.array(result);
const proof = z.object({ isProved: z.boolean() });

/** What a result is about. The outline lists the systems that the flake has. */
export type CacheSubject = NixosSystemName | "outline";

/** A result that is no longer valid, and why. */
export interface StaleEvaluation {
  value: unknown;
  changed: NixDependency[];
}

export class EvaluationCache {
  /** Why the cache cannot be written. Passes are slower then, but do not fail. */
  fault: string | undefined;
  private readonly directory = cacheDirectory("evaluations");
  private readonly dependencies: NixReadDigests;
  private readonly toolsKey: string;
  private readonly commonKey: string;
  private isWritten = false;

  /** Opens the cache for the current files, and computes the part that all keys have in common. */
  constructor(
    snapshot: FlakeSnapshot,
    private readonly site: SiteInput,
    nix: Program & { traits: string },
  ) {
    const { path, directory, inputs, revision } = snapshot;
    this.toolsKey = hashJson([FORMAT, digestFileTree(NIX_RECORDER_DIRECTORY), nix, dirname(path)]);
    this.commonKey = hashJson([this.toolsKey, directory, inputs, revision["submodules"]]);
    this.dependencies = new NixReadDigests(snapshot, site.digest);
  }

  /** Whether the recorder sees each kind of read. Calls `prove` once for each `nix`. */
  async seesAllReads(prove: () => Promise<boolean>): Promise<boolean> {
    const isProved = readEntry(this.directory, this.toolsKey, proof)?.isProved ?? (await prove());
    this.attempt(() => writeCacheEntry(this.directory, this.toolsKey, { isProved }));
    return isProved;
  }

  /** The result that is valid for the current files, if there is one. */
  find(subject: CacheSubject): CachedResult | undefined {
    return this.resultsOf(subject).find((one) => this.isValid(one));
  }

  /** Returns a system's newest result and what has changed since, to explain an evaluation. */
  outdated(system: NixosSystemName): StaleEvaluation | undefined {
    const [last] = this.resultsOf(system);
    if (last === undefined) return undefined;
    return { value: last.value, changed: this.dependencies.changedAmong(last.dependencies) };
  }

  /** Stores what Nix has computed, in place of other results for the current files. */
  store(subject: CacheSubject, evaluated: NixEvalResult, recording: RecordedReads): CachedResult {
    const { value, warnings, inheritedWarnings } = evaluated;
    const dependencies = this.dependencies.of(value, recording);
    const newest = { value, warnings, inheritedWarnings, dependencies };
    const others = this.resultsOf(subject).filter((one) => !this.isValid(one));
    this.attempt(() => {
      const kept = [newest, ...others].slice(0, RESULTS_PER_KEY);
      writeCacheEntry(this.directory, this.keyOf(subject), kept);
      this.isWritten = true;
    });
    return newest;
  }

  /** Removes the oldest files if this pass has made the cache too large. */
  trim(): void {
    if (this.isWritten) this.attempt(() => pruneCache(this.directory));
  }

  /** Whether a result can be reused, because all that Nix has read for it is unchanged. */
  private isValid({ dependencies }: CachedResult): boolean {
    return this.dependencies.changedAmong(dependencies).length === 0;
  }

  /** Reads the stored results, newest first. None if their file is missing or damaged. */
  private resultsOf(subject: CacheSubject): CachedResult[] {
    return readEntry(this.directory, this.keyOf(subject), results) ?? [];
  }

  /**
   * Computes the key of a subject. A system's key has only its own part of the site, so that an
   * edit of another VM keeps it. The outline depends on the whole site.
   */
  private keyOf(subject: CacheSubject): string {
    if (subject === "outline") return hashJson([this.commonKey, this.site.digest]);
    return hashJson([this.commonKey, subject.kind, subject.name, this.site.partOf(subject)]);
  }

  /** Runs a write, and keeps its error in `fault`: a pass must also work without a cache. */
  private attempt(write: () => void): void {
    try {
      write();
    } catch (error) {
      this.fault ??= errorText(error);
    }
  }
}
