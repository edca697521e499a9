/** One pass over the systems of a site: from the cache, else in the narrowest scope that works. */
import { existsSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../../contract/errors";
import * as pulumi from "../sdk/pulumi";
import { evaluateSystems } from "./batches";
import type { EvaluatedSystem, Outline, SystemName } from "./batches";
import { cacheDirectory, readCache, removeOldest, writeCache } from "./cache";
import type { CacheEntry } from "./cache";
import { LeakSearch } from "./leaks";
import type { References, Run } from "./nix";
import { derivationsOf, outputFrom } from "./output";
import type { Obstacle } from "./reach";
import { obstacleText, progressText } from "./report";
import type { Report } from "./report";
import type { Keys, Scopes, Sealed } from "./scopes";
import { unwrap, withUserNames } from "./seal";
import { secretLines, withoutSecrets } from "./warnings";

/** A shorter evaluation shows no progress. */
const LONG_MS = 2_000;
const HAS_PATH = "contains the store path of the repository, as `toString ./FILE` gives it";
const DIFFERS = "depends on where a file is in the repository, or on the files around it";

export class Pass {
  private outline: Outline | undefined;
  /** The keys are elements of `systems`. */
  private readonly done = new Map<SystemName, EvaluatedSystem>();
  private readonly cached: SystemName[] = [];
  /** The results of copies that need a check. */
  private readonly unchecked = new Map<SystemName, { value: unknown; keys: Keys }>();
  private uncheckedOutline: { outline: Outline; keys: Keys } | undefined;
  /** What has failed in this pass, by key. It is stored once a wider scope has succeeded. */
  private readonly obstacles = new Map<string, Obstacle>();
  /** Why the widest scope of this pass was needed. */
  private obstacle: Obstacle | undefined;
  /** Whether a system of this pass has no narrower key than the tree. */
  private needsTree = false;
  private isLong = false;
  private cacheState: "read" | "written" | "unwritable" = "read";
  private readonly directory = cacheDirectory();

  /** Without scopes, nothing is cached. */
  constructor(
    private readonly systems: readonly SystemName[],
    private readonly scopes: Scopes | undefined,
    private readonly run: Run,
    private readonly report: Report,
  ) {
    this.obstacle = scopes?.obstacle;
  }

  /**
   * The flake's output with Nix's warnings, not validated. Rejects with Nix's message. `references`
   * name the flake itself. `watch` is `watchTree` for it.
   */
  async complete(
    references: References,
    watch: () => (() => Promise<boolean>) | undefined,
  ): Promise<unknown> {
    for (const keys of [...(this.scopes?.sealed ?? []), this.scopes?.tree ?? []].flat()) {
      this.readFrom(keys);
    }
    if (this.isComplete()) return this.output();

    const timer = setTimeout(() => {
      this.isLong = true;
      this.showProgress();
    }, LONG_MS);
    try {
      for (const sealed of this.scopes?.sealed ?? []) {
        if (this.isComplete() || (await this.evaluateSealed(sealed)) === "needsTree") break;
      }
      if (!this.isComplete()) await this.evaluateTree(references, watch());
      for (const [key, obstacle] of this.obstacles) this.store(key, { obstacle });
      if (this.isLong) this.report.note(this.progress());
      if (this.obstacle) this.report.note(obstacleText(this.obstacle, this.needsTree));
      return this.output();
    } finally {
      clearTimeout(timer);
      if (this.cacheState === "written") this.tryTo(() => removeOldest(this.directory));
    }
  }

  /**
   * A preview builds nothing. Otherwise an entry counts only while its derivations exist, because
   * only an evaluation creates them again.
   */
  private readFrom(keys: Keys): void {
    const outline = this.outline === undefined && readCache(this.directory, keys.keyOf());
    if (outline && "outline" in outline) this.outline = outline.outline;
    for (const name of this.pending()) {
      const entry = readCache(this.directory, keys.keyOf(name));
      if (entry === undefined || !("system" in entry)) continue;
      const system = { ...name, ...entry.system };
      const isUsable = (path: string): boolean => pulumi.isDryRun() || existsSync(path);
      if (derivationsIn(system)?.every(isUsable) !== true) continue;
      this.done.set(name, system);
      this.cached.push(name);
    }
  }

  /** Never fails: the flake itself decides whether there is an error, and which. */
  private async evaluateSealed(sealed: Sealed): Promise<"needsTree" | undefined> {
    const names = this.pending().filter(
      (name) => !this.unchecked.has(name) && !this.isKnownToFail(sealed.keyOf(name)),
    );
    const listed = this.outline ?? this.uncheckedOutline?.outline;
    const isListed = ({ kind, name }: SystemName) => listed?.[kind].includes(name) ?? true;
    if (listed !== undefined && !names.some(isListed)) return undefined;
    const leaks = new LeakSearch();
    const onDone = (printed: EvaluatedSystem): void => {
      const { value, copyHash } = unwrap(printed.value);
      const system = { ...printed, value, warnings: printed.warnings.map(withUserNames) };
      if (
        leaks.finds(copyHash, derivationsIn(system) ?? []) ||
        withoutWarnings(value).includes(copyHash)
      ) {
        this.leaveToTree(system, HAS_PATH);
      } else if (sealed.needsCheck)
        this.unchecked.set(this.nameOf(system), { value, keys: sealed });
      else this.finish(system, sealed);
    };
    try {
      const outline = await sealed.withCopy((references) =>
        evaluateSystems(this.run, references, names, onDone),
      );
      if (sealed.needsCheck) this.uncheckedOutline ??= { outline, keys: sealed };
      else this.setOutline({ ...outline, warnings: outline.warnings.map(withUserNames) }, sealed);
      return undefined;
    } catch (error) {
      const found = sealed.explain(messageOf(error));
      if (found === undefined) return "needsTree";
      const { needsTree, ...obstacle } = found;
      this.obstacle = obstacle;
      // Not for the systems that were skipped: their keys may not cover the cause.
      for (const name of names.filter((one) => isBlamed(one, messageOf(error)))) {
        for (const failing of needsTree ? (this.scopes?.sealed ?? []) : [sealed]) {
          this.obstacles.set(failing.keyOf(name), obstacle);
        }
      }
      return needsTree ? "needsTree" : undefined;
    }
  }

  private leaveToTree(system: SystemName, reason: string): void {
    this.obstacle = { place: system.name, reason };
    for (const keys of this.scopes?.sealed ?? []) {
      this.obstacles.set(keys.keyOf(system), this.obstacle);
    }
  }

  /** The keys of the copy that has given the same system as the flake itself. */
  private confirm(system: EvaluatedSystem): Keys | undefined {
    const copy = this.unchecked.get(this.nameOf(system));
    if (copy === undefined) return undefined;
    if (withoutWarnings(copy.value) === withoutWarnings(system.value)) return copy.keys;
    this.leaveToTree(system, DIFFERS);
    return undefined;
  }

  private isKnownToFail(key: string): boolean {
    if (this.obstacles.has(key)) return true;
    const entry = readCache(this.directory, key);
    if (entry === undefined || !("obstacle" in entry)) return false;
    this.obstacle = entry.obstacle;
    return true;
  }

  /** With `isUnchanged`, the results are stored only at the end. */
  private async evaluateTree(
    references: References,
    isUnchanged: (() => Promise<boolean>) | undefined,
  ): Promise<void> {
    const keys = this.scopes?.tree;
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
    this.needsTree = evaluated.length > 0 || !isConfirmed;
    if (!this.needsTree || keys === undefined || isUnchanged === undefined) return;
    if (await isUnchanged()) {
      for (const system of evaluated) this.storeSystem(system, keys);
      this.setOutline(outline, keys);
    } else {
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
    this.store(keys.keyOf(system), { system: { value, warnings: redacted(warnings) } });
  }

  private setOutline(outline: Outline, keys: Keys | undefined): void {
    this.outline = { ...outline, warnings: redacted(outline.warnings) };
    if (keys !== undefined) this.store(keys.keyOf(), { outline: this.outline });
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

  private progress(): string {
    const evaluated = [...this.done.keys()].filter((name) => !this.cached.includes(name));
    return progressText(this.offered().length, this.cached, evaluated);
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

/** `evaluateSystems` starts each of its messages with the systems that have failed. */
function isBlamed({ kind, name }: SystemName, message: string): boolean {
  const lists = message.match(/^(?:machines|hypervisors)\.[^:\n]+(?=: )/gm) ?? [];
  return lists.some((list) => list.split(", ").includes(`${kind}.${name}`));
}

/** Undefined if the system is not as documented. */
function derivationsIn({ kind, name, value }: EvaluatedSystem): string[] | undefined {
  const output = outputFrom({ version: 1, machines: {}, [kind]: { [name]: value } });
  return "fault" in output ? undefined : derivationsOf(output);
}

/** As JSON. A warning may name a file of the copy, which changes no system. */
function withoutWarnings(value: unknown): string {
  return JSON.stringify(value, (key, part: unknown) => (key === "warnings" ? [] : part));
}

function redacted(warnings: string[]): string[] {
  const secrets = secretLines(process.env);
  return warnings.map((text) => withoutSecrets(text, secrets));
}
