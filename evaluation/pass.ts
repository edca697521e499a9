/** One pass over the systems of a site: from the cache, else in the narrowest scope that works. */
import { existsSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../contract/errors";
import { EvaluationError, evaluateSystems } from "./batches";
import type { EvaluatedSystem, Outline, SystemName } from "./batches";
import { blameDifference, blameFailure, blameUnknown } from "./blame";
import { cacheDirectory, removeOldest, writeCache } from "../base/cache";
import { hashOf, readCache } from "./cache";
import type { CacheEntry } from "./cache";
import { needlessText, recordOf } from "./lastPass";
import { LeakSearch } from "./leaks";
import type { Run } from "./nix";
import { derivationsIn } from "./output";
import { obstacleText, progressText } from "./report";
import type { Obstacle, Report } from "./report";
import type { Keys, Scopes, Sealed } from "./scopes";
import { unwrap, withUserNames } from "./seal";
import type { Source } from "./source";
import { secretLines, withoutSecrets } from "./warnings";

/** A shorter evaluation shows no progress. */
const LONG_MS = 2_000;
const NOT_LOCKED = "flake.lock lacks an input, so the evaluation is not kept; run `nix flake lock`";

export class Pass {
  private outline: Outline | undefined;
  /** The keys are elements of `systems`. */
  private readonly done = new Map<SystemName, EvaluatedSystem>();
  private readonly cached: SystemName[] = [];
  /** The results of copies that need a check. */
  private readonly unchecked = new Map<SystemName, { value: unknown; keys: Sealed }>();
  private uncheckedOutline: { outline: Outline; keys: Sealed } | undefined;
  /** What has failed in this pass, by key. It is stored once a wider scope has succeeded. */
  private readonly obstacles = new Map<string, Obstacle>();
  /** Why a system, or else the flake, has needed its widest scope. */
  private readonly causes = new Map<SystemName | undefined, Obstacle>();
  private isLong = false;
  private cacheState: "read" | "written" | "unwritable" = "read";
  private readonly directory = cacheDirectory("evaluations");

  /** Without scopes, nothing is cached. */
  constructor(
    private readonly systems: readonly SystemName[],
    private readonly scopes: Scopes | undefined,
    private readonly source: Source,
    private readonly run: Run,
    private readonly report: Report,
  ) {
    if (scopes?.obstacle) this.causes.set(undefined, scopes.obstacle);
  }

  /**
   * The flake's output with Nix's warnings, not validated. Rejects with Nix's message. `name` is
   * the same for all passes over one site.
   */
  async complete(name: string): Promise<unknown> {
    try {
      for (const keys of [...(this.scopes?.sealed ?? []), this.scopes?.tree ?? []].flat()) {
        await this.readFrom(keys);
      }
      if (!this.isComplete()) await this.evaluate();
      this.compareWithLast(hashOf(name));
      return this.output();
    } finally {
      if (this.cacheState === "written") this.tryTo(() => removeOldest(this.directory));
    }
  }

  private async evaluate(): Promise<void> {
    const timer = setTimeout(() => {
      this.isLong = true;
      this.showProgress();
    }, LONG_MS);
    try {
      for (const sealed of this.scopes?.sealed ?? []) {
        if (this.isComplete() || (await this.evaluateSealed(sealed)) === "needsTree") break;
      }
      if (!this.isComplete()) await this.evaluateTree();
      for (const [key, obstacle] of this.obstacles) this.store(key, { obstacle });
      if (this.isLong) this.report.note(this.progress());
      const texts = new Set([...this.causes.values()].map(obstacleText));
      for (const text of texts) this.report.note(text);
    } finally {
      clearTimeout(timer);
    }
  }

  private compareWithLast(key: string): void {
    const sealed = this.scopes?.sealed.find(({ scope }) => scope === "system");
    if (sealed === undefined) return;
    // After the remedy for a wide scope, systems are evaluated once more. That needs no note.
    const isWide = [...this.causes.values()].some(({ scope }) => ["site", "tree"].includes(scope));
    const lastPass = recordOf(sealed, isWide ? [] : [...this.done.values()]);
    const entry = readCache(this.directory, key);
    if (!isDeepStrictEqual(entry, { lastPass })) this.store(key, { lastPass });
    if (entry === undefined || !("lastPass" in entry) || this.causes.size > 0) return;
    const text = needlessText(sealed, this.evaluated(), entry.lastPass, lastPass);
    if (text !== undefined) this.report.note(text);
  }

  /**
   * A preview builds nothing. Otherwise an entry counts only while its derivations exist, because
   * only an evaluation creates them again.
   */
  private async readFrom(keys: Keys): Promise<void> {
    const outline = this.outline === undefined && (await this.read(keys));
    if (outline && "outline" in outline) this.outline = outline.outline;
    for (const name of this.pending()) {
      const entry = await this.read(keys, name);
      if (entry === undefined || !("system" in entry)) continue;
      const system = { ...name, ...entry.system };
      const isUsable = (path: string): boolean =>
        this.report.isPreview === true || existsSync(path);
      if (derivationsIn(system)?.every(isUsable) !== true) continue;
      this.done.set(name, system);
      this.cached.push(name);
    }
  }

  /** An entry from a tree with other names is valid if no code can see these. */
  private async read(keys: Keys, system?: SystemName): Promise<CacheEntry | undefined> {
    const entry = readCache(this.directory, keys.keyOf(system));
    if (entry === undefined || !("names" in entry)) return entry;
    const names = keys.namesOf?.(system);
    if (names === undefined || names.all === entry.names?.all) return entry;
    const sight = await this.scopes?.sight?.();
    if (sight !== undefined && names[sight.range] !== entry.names?.[sight.range]) {
      if (system !== undefined) this.causes.set(system, sight.obstacle);
      return undefined;
    }
    this.store(keys.keyOf(system), { ...entry, names });
    return entry;
  }

  /** Never fails: the flake itself decides whether there is an error, and which. */
  private async evaluateSealed(sealed: Sealed): Promise<"needsTree" | undefined> {
    const names = this.pending().filter(
      (name) => !this.unchecked.has(name) && !this.isKnownToFail(name, sealed),
    );
    const listed = this.outline ?? this.uncheckedOutline?.outline;
    const isListed = ({ kind, name }: SystemName) => listed?.[kind].includes(name) ?? true;
    if (listed !== undefined && !names.some(isListed)) return undefined;
    const leaks = new LeakSearch();
    const onDone = (printed: EvaluatedSystem): void => {
      const { value, copyHash } = unwrap(printed.value);
      const system = { ...printed, value, warnings: printed.warnings.map(withUserNames) };
      const needsCheck =
        sealed.needsCheck ||
        comparable(value).includes(copyHash) ||
        leaks.mayFind(copyHash, derivationsIn(system) ?? []);
      if (needsCheck) this.unchecked.set(this.nameOf(system), { value, keys: sealed });
      else this.finish(system, sealed);
    };
    try {
      const { site } = this.source.references;
      const outline = await sealed.withCopy((flake) =>
        evaluateSystems(this.run, { flake, site }, names, onDone),
      );
      if (sealed.needsCheck) this.uncheckedOutline ??= { outline, keys: sealed };
      else this.setOutline({ ...outline, warnings: outline.warnings.map(withUserNames) }, sealed);
      return undefined;
    } catch (error) {
      const general = [{ system: undefined, message: messageOf(error) }];
      const failures = error instanceof EvaluationError ? error.failures : general;
      const scopes = failures.map(({ system, message }) => {
        const files = sealed.filesOf(system);
        const obstacle = blameFailure(message, sealed.reach, files);
        if (obstacle !== undefined) this.widen(system, obstacle);
        // Not stored, because it may be a fault of the network or the memory.
        else this.causes.set(system, blameUnknown(message, sealed.reach, files));
        return obstacle?.scope;
      });
      return scopes.includes("site") ? undefined : "needsTree";
    }
  }

  /** Not for the systems that were skipped: their keys may not cover the cause. */
  private widen(system: SystemName | undefined, obstacle: Obstacle): void {
    this.causes.set(system && this.nameOf(system), obstacle);
    for (const { scope, keyOf } of system === undefined ? [] : (this.scopes?.sealed ?? [])) {
      if (scope !== obstacle.scope) this.obstacles.set(keyOf(system), obstacle);
    }
  }

  /** The keys of the copy that has given the same system as the flake itself. */
  private confirm(system: EvaluatedSystem): Keys | undefined {
    const copy = this.unchecked.get(this.nameOf(system));
    if (copy === undefined) return undefined;
    if (comparable(copy.value) === comparable(system.value)) return copy.keys;
    this.widen(system, blameDifference(copy.keys.reach, copy.keys.filesOf(system)));
    return undefined;
  }

  private isKnownToFail(system: SystemName, keys: Keys): boolean {
    const key = keys.keyOf(system);
    if (this.obstacles.has(key)) return true;
    const entry = readCache(this.directory, key);
    if (entry === undefined || !("obstacle" in entry)) return false;
    this.causes.set(system, entry.obstacle);
    return true;
  }

  /** The results for a work tree are stored only at the end. */
  private async evaluateTree(): Promise<void> {
    const { references, watch } = this.source;
    const keys = this.scopes?.tree;
    const isUnchanged = keys && watch?.();
    const keysNow = isUnchanged === undefined ? keys : undefined;
    const evaluated: EvaluatedSystem[] = [];
    const outline = await evaluateSystems(this.run, references, this.pending(), (system) => {
      const confirmed = this.confirm(system);
      if (confirmed === undefined) evaluated.push(system);
      this.finish(system, confirmed ?? keysNow);
    });
    const copy = this.uncheckedOutline;
    const isConfirmed = isDeepStrictEqual(
      { ...copy?.outline, warnings: outline.warnings },
      outline,
    );
    this.setOutline(outline, isConfirmed ? copy?.keys : keysNow);
    if (evaluated.length === 0 && isConfirmed) return;
    if (this.scopes !== undefined && keys === undefined) this.report.note(NOT_LOCKED);
    if (keys === undefined || isUnchanged === undefined) return;
    if (await isUnchanged()) {
      for (const system of evaluated) this.storeSystem(system, keys);
      this.setOutline(outline, keys);
    } else {
      this.obstacles.clear();
      this.causes.clear();
      this.report.note("the repository has changed during the evaluation, which is not kept");
    }
  }

  private finish(system: EvaluatedSystem, keys: Keys | undefined): void {
    this.done.set(this.nameOf(system), system);
    if (keys !== undefined) this.storeSystem(system, keys);
    this.showProgress();
  }

  /** The element of `systems`. */
  private nameOf(system: SystemName): SystemName {
    const { kind, name } = system;
    return this.systems.find((one) => one.kind === kind && one.name === name) ?? system;
  }

  private storeSystem(system: EvaluatedSystem, keys: Keys): void {
    if (derivationsIn(system) === undefined) return;
    const { value, warnings } = system;
    const names = keys.namesOf?.(system);
    this.store(keys.keyOf(system), { system: { value, warnings: redacted(warnings) }, names });
  }

  private setOutline(outline: Outline, keys: Keys | undefined): void {
    this.outline = { ...outline, warnings: redacted(outline.warnings) };
    if (keys) this.store(keys.keyOf(), { outline: this.outline, names: keys.namesOf?.() });
  }

  private store(key: string, entry: CacheEntry): void {
    if (this.cacheState === "unwritable") return;
    this.cacheState = "written";
    this.tryTo(() => writeCache(this.directory, key, entry));
  }

  /** Without a writable cache, passes are slower but do not fail. */
  private tryTo(write: () => void): void {
    try {
      write();
    } catch (error) {
      this.cacheState = "unwritable";
      this.report.note(`the evaluation is not kept for the next pass: ${messageOf(error)}`);
    }
  }

  /** All systems of the site until the outline tells which of them the flake builds. */
  private offered(): SystemName[] {
    return this.systems.filter(({ kind, name }) => this.outline?.[kind].includes(name) ?? true);
  }

  private pending(): SystemName[] {
    return this.offered().filter((name) => !this.done.has(name));
  }

  private isComplete(): boolean {
    return this.outline !== undefined && this.pending().length === 0;
  }

  private evaluated(): SystemName[] {
    return [...this.done.keys()].filter((name) => !this.cached.includes(name));
  }

  private progress(): string {
    return progressText(this.offered().length, this.cached, this.evaluated());
  }

  private showProgress(): void {
    if (this.isLong) this.report.progress(this.progress());
  }

  /** In the order of Nix, whatever came from the cache. */
  private output(): unknown {
    const systems = this.offered()
      .flatMap((name) => this.done.get(name) ?? [])
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    const entriesOf = (kind: SystemName["kind"]): Record<string, unknown> =>
      Object.fromEntries(
        systems.flatMap((one) => (one.kind === kind ? [[one.name, one.value]] : [])),
      );
    const warnings = [this.outline ?? [], systems].flat().flatMap((one) => one.warnings);
    return {
      version: this.outline?.version,
      machines: entriesOf("machines"),
      hypervisors: entriesOf("hypervisors"),
      warnings: [...new Set(redacted(warnings))],
    };
  }
}

/** As JSON. A warning may name a file of the copy, which changes no system. */
function comparable(value: unknown): string {
  const withoutFiles = (part: unknown): string => String(part).replace(/\S*[/«]\S*/g, "");
  return JSON.stringify(value, (key, part: unknown) =>
    key === "warnings" ? withoutFiles(part) : part,
  );
}

function redacted(warnings: string[]): string[] {
  const secrets = secretLines(process.env);
  return warnings.map((text) => withoutSecrets(text, secrets));
}
