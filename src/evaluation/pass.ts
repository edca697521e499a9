/**
 * One pass over the NixOS systems of a site: each comes from the cache, or else from Nix. So does
 * the outline, which lists the systems that the flake offers. Nix computes a shared value only
 * once, so a system inherits the reads and warnings of those that its process has evaluated before
 * it.
 *
 * - The names of the systems and the checks of `mkSite` have an entry with the whole site in its
 *   key.
 * - Except in a preview, an entry is valid only while its derivations exist in the Nix store.
 * - Changed packages come from the evaluation, because `nix store diff-closures` needs both
 *   closures built. The list omits dependencies and patches. It only explains a change; store paths
 *   decide.
 * - `hardware` is the hash of a runner without its system, so microvm.nix decides what needs a
 *   restart. A new helper program in the runner can cause an unnecessary restart, but none is
 *   missed.
 */
import { existsSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { flakeOutlineSchema } from "./batch";
import type { NixEvalResult, EvaluatedSystem, FlakeOutline, NixosSystemName } from "./batch";
import type { EvaluationCache, StaleEvaluation, CachedResult, CacheSubject } from "./cache";
import { systemDerivations } from "./output";
import { explainNeedlessEvals, evaluationProgress, wideReadTexts } from "./report";
import type { EvaluationReporter } from "./report";
import { redactWarnings } from "./warnings";

/** A shorter evaluation shows no progress. */
const LONG_MS = 2_000;

/** Lets Nix evaluate these systems in their order. Resolves to the outline. */
export type SystemEvaluator = (
  systems: NixosSystemName[],
  onDone: (system: EvaluatedSystem) => void,
) => Promise<NixEvalResult>;

export class EvaluationPass {
  private outline: (FlakeOutline & { warnings: string[] }) | undefined;
  /** The keys of these three are elements of `systems`. */
  private readonly done = new Map<NixosSystemName, CachedResult>();
  private readonly cached = new Set<NixosSystemName>();
  private readonly outdated = new Map<NixosSystemName, StaleEvaluation | undefined>();
  private isLong = false;

  constructor(
    private readonly systems: readonly NixosSystemName[],
    private readonly report: EvaluationReporter,
    private readonly cache?: EvaluationCache,
  ) {}

  /**
   * Gets a result for each system, and tells the user what was evaluated. Returns the flake's
   * output with Nix's warnings, not validated. Rejects with Nix's message, and can then be called
   * again for the systems that are left.
   */
  async complete(evaluate: SystemEvaluator): Promise<unknown> {
    this.readCache();
    const timer = setTimeout(() => {
      this.isLong = true;
      this.showProgress();
    }, LONG_MS);
    try {
      do {
        if (!this.outline || this.pending().length > 0) await this.evaluatePending(evaluate);
        this.dropUncertainWarnings();
      } while (this.pending().length > 0);
    } finally {
      clearTimeout(timer);
      this.cache?.trim();
    }
    for (const text of this.notes()) this.report.note(text);
    return this.output();
  }

  /**
   * Takes the valid results from the cache. Outside a preview, their derivations must exist too,
   * because only an evaluation creates them again.
   */
  private readCache(): void {
    const isUsable = (path: string): boolean => this.report.isPreview === true || existsSync(path);
    this.setOutline(this.cache?.find("outline"));
    for (const system of this.pending()) {
      const result = this.cache?.find(system);
      if (result && systemDerivations({ ...system, ...result })?.every(isUsable) === true) {
        this.done.set(system, result);
        this.cached.add(system);
      } else {
        this.outdated.set(system, this.cache?.outdated(system));
      }
    }
  }

  /**
   * Evaluates the systems that have no result. Those that have read a changed file themselves come
   * last, so that the others do not inherit that read again.
   */
  private async evaluatePending(evaluate: SystemEvaluator): Promise<void> {
    const rankOf = (system: NixosSystemName): number =>
      this.outdated.get(system)?.changed.some((one) => !one.isInherited) === true ? 1 : 0;
    const pending = this.pending().sort((a, b) => rankOf(a) - rankOf(b));
    const listed = await evaluate(pending, (evaluated) => {
      const { kind, name } = evaluated;
      const system = pending.find((one) => one.kind === kind && one.name === name) ?? evaluated;
      this.done.set(system, this.keep(system, evaluated));
      this.showProgress();
    });
    this.setOutline(this.keep("outline", listed));
  }

  /**
   * Drops the cached systems that may have a warning which no system shows any more. Nix prints the
   * warning of a shared value only for the first system that uses it.
   */
  private dropUncertainWarnings(): void {
    const shown = this.warnings();
    for (const system of this.cached) {
      const inherited = this.done.get(system)?.inheritedWarnings ?? [];
      if (inherited.every((text) => shown.includes(text))) continue;
      this.cached.delete(system);
      this.done.delete(system);
    }
  }

  /** Removes secrets from the warnings of a new result, and stores it if there is a cache. */
  private keep(subject: CacheSubject, evaluated: NixEvalResult): CachedResult {
    const warnings = redactWarnings(evaluated.warnings);
    const inheritedWarnings = redactWarnings(evaluated.inheritedWarnings);
    const safe = { ...evaluated, warnings, inheritedWarnings };
    const stored = safe.recording && this.cache?.store(subject, safe, safe.recording);
    return stored ?? { ...safe, dependencies: [] };
  }

  /** Remembers which systems the flake offers. Ignores a missing or malformed result. */
  private setOutline(result: CachedResult | undefined): void {
    const { data } = flakeOutlineSchema.safeParse(result?.value);
    if (result && data) this.outline = { ...data, warnings: result.warnings };
  }

  /** The systems that the flake builds. All of the site until the outline is known. */
  private offered(): NixosSystemName[] {
    return this.systems.filter(({ kind, name }) => this.outline?.[kind].includes(name) ?? true);
  }

  /** The systems that still need a result. */
  private pending(): NixosSystemName[] {
    return this.offered().filter((system) => !this.done.has(system));
  }

  /** The systems whose result is from Nix, and not from the cache. */
  private evaluated(): NixosSystemName[] {
    return [...this.done.keys()].filter((system) => !this.cached.has(system));
  }

  /** The line that tells the user how many systems are done, and from where. */
  private progress(): string {
    return evaluationProgress(this.offered().length, [...this.cached], this.evaluated());
  }

  /** Shows the progress, but only in a pass that keeps the user waiting. */
  private showProgress(): void {
    if (this.isLong) this.report.progress(this.progress());
  }

  /** The closing lines: what was evaluated, and why if it was more than an edit requires. */
  private notes(): string[] {
    const evaluated = this.evaluated();
    const notes = wideReadTexts(evaluated.map((one) => [one, this.done.get(one)?.dependencies]));
    if (notes.length === 0) notes.push(...this.needlessNotes());
    const fault = this.cache?.fault;
    if (fault !== undefined) notes.push(`the evaluation is not kept for the next pass: ${fault}`);
    return this.isLong ? [this.progress(), ...notes] : notes;
  }

  /** Explains why systems were evaluated that have turned out unchanged. */
  private needlessNotes(): string[] {
    const unchanged = this.evaluated().filter((one) =>
      isDeepStrictEqual(this.outdated.get(one)?.value, this.done.get(one)?.value),
    );
    const changed = unchanged.flatMap((one) => this.outdated.get(one)?.changed ?? []);
    return explainNeedlessEvals(changed, unchanged);
  }

  /** The offered systems in Nix's order, so that the output does not depend on the cache. */
  private sorted(): NixosSystemName[] {
    return this.offered().sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** What Nix has printed for the outline and the systems, each text once. */
  private warnings(): string[] {
    const results = [this.outline, ...this.sorted().map((system) => this.done.get(system))];
    return [...new Set(results.flatMap((one) => one?.warnings ?? []))];
  }

  /** Joins the results to the output `pulumiMicrovm`. */
  private output(): unknown {
    const entriesOf = (kind: NixosSystemName["kind"]): Record<string, unknown> => {
      const systems = this.sorted().filter((system) => system.kind === kind);
      return Object.fromEntries(systems.map((one) => [one.name, this.done.get(one)?.value]));
    };
    return {
      version: this.outline?.version,
      machines: entriesOf("machines"),
      hypervisors: entriesOf("hypervisors"),
      warnings: redactWarnings(this.warnings()),
    };
  }
}
