/**
 * A stack as the engine drives it: programs, a state, passes. Runs the real resources in process.
 */
import { HostPool } from "../../src/provider/lifecycle/pool";
import { InitFailed, errorText } from "../../src/base/errors";
import { silentLog } from "../../src/base/log";
import { parseProviderConfig } from "../../src/base/parseConfig";
import type { ConfirmedLosses } from "../../src/contract/confirmation";
import type { RunSettings } from "../../src/contract/runSettings";
import type { ResourceHandler, Context } from "../../src/provider/lifecycle/resource";
import { RESOURCES_BY_TOKEN } from "../../src/provider/resources";
import type { WireMap } from "../../src/base/wire";

/** `TYPE NAME` -> inputs, in dependency order. */
export type Program = Record<string, WireMap>;

interface Recorded {
  id: string;
  inputs: WireMap;
  outputs: WireMap;
  /** Something exists but differs, so the next `up` calls Update. */
  failed: boolean;
}

export class Stack {
  readonly state = new Map<string, Recorded>();
  readonly warnings: string[] = [];
  /** What the CLI has bound the next passes to. */
  confirmation: ConfirmedLosses | undefined;
  /** The next previews are those of the CLI. */
  isAsking = false;
  /** What the CLI tells the next passes. */
  settings: RunSettings = {};

  constructor(
    private readonly name: string,
    private readonly config: () => WireMap,
    private readonly workSeconds = 30,
  ) {}

  /** `up`: refresh, updates, deletions. Stops at the first error. */
  async up(program: Program, { forget = false } = {}): Promise<void> {
    await this.pass(async (pool) => {
      await this.refreshed(pool);
      for (const [key, stated] of Object.entries(program)) {
        const changed = await this.converge(pool, key, stated, forget);
        if (changed && forget) throw new Error("the provider was killed");
      }
      for (const key of dependentsFirst(this.state.keys())) {
        if (program[key] === undefined) await this.remove(pool, key);
      }
    });
  }

  /** The errors of an `up` whose resources do not depend on each other. Deletes nothing. */
  async errorsOfUp(program: Program): Promise<string[]> {
    const errors: string[] = [];
    await this.pass(async (pool) => {
      await this.refreshed(pool);
      for (const [key, stated] of Object.entries(program)) {
        await this.converge(pool, key, stated, false).catch((error: unknown) => {
          errors.push(errorText(error));
        });
      }
    });
    return errors;
  }

  /** Paths that an `up` would change, after a refresh that is not saved. */
  async preview(program: Program): Promise<string[]> {
    const before = new Map(this.state);
    await this.refresh();
    const changes = this.pending(program);
    this.restore(before);
    return changes;
  }

  /** The same, from the recorded state without a refresh. */
  pending(program: Program): string[] {
    const changed = Object.entries(program).flatMap(([key, stated]) =>
      this.changes(key, checked(key, stated, this.state.get(key)?.inputs)).map(
        (path) => `${key} ${path}`,
      ),
    );
    const left = [...this.state.keys()].filter((key) => program[key] === undefined);
    return [...changed, ...left.map((key) => `${key} deleted`)];
  }

  /** The warnings of a preview that calls the provider for each change. */
  async dryRun(program: Program): Promise<string[]> {
    const known = this.warnings.length;
    await this.pass(async (pool) => {
      for (const [key, stated] of Object.entries(program)) {
        const old = this.state.get(key);
        const news = checked(key, stated, old?.inputs);
        if (old === undefined) await resource(key).create(this.context(pool, key), news, true);
        if (old === undefined || this.changes(key, news).length === 0) continue;
        const { outputs: state, inputs } = old;
        await resource(key).update(this.context(pool, key), { state, inputs }, news, true);
      }
    });
    return this.warnings.slice(known);
  }

  async refresh(): Promise<void> {
    await this.pass((pool) => this.refreshed(pool));
  }

  async destroy(): Promise<void> {
    await this.up({});
  }

  /** An alias: moves the state of a resource to another name. */
  alias(key: string, newKey: string): void {
    const recorded = this.state.get(key);
    if (recorded === undefined) throw new Error(`the state contains no ${key}`);
    this.state.delete(key);
    this.state.set(newKey, recorded);
  }

  /** Replaces the state by an earlier copy. */
  restore(before: ReadonlyMap<string, Recorded>): void {
    this.state.clear();
    for (const [key, recorded] of before) this.state.set(key, recorded);
  }

  /** Each pass has its own provider. */
  protected async pass(work: (pool: HostPool) => Promise<void>): Promise<void> {
    const pool = new HostPool(parseProviderConfig(this.config()));
    try {
      await work(pool);
    } finally {
      pool.close();
    }
  }

  protected context(pool: HostPool, key: string): Context {
    const [type = "", name = ""] = key.split(" ");
    return {
      urn: `urn:pulumi:${this.name}::model::microvm:index:${type}::${name}`,
      deadline: Date.now() + 2000 * this.workSeconds,
      workSeconds: this.workSeconds,
      signal: new AbortController().signal,
      isAsking: this.isAsking && !pool.isChanging,
      status: () => undefined,
      pool,
      run: this.settings,
      confirmation: this.confirmation,
      log: { ...silentLog, warning: (_, message) => void this.warnings.push(message) },
    };
  }

  protected async refreshed(pool: HostPool): Promise<void> {
    for (const key of [...this.state.keys()]) await this.read(pool, key);
  }

  protected async read(pool: HostPool, key: string): Promise<void> {
    const recorded = this.state.get(key);
    if (recorded === undefined) return;
    const { id, inputs, outputs, failed } = recorded;
    const found = await resource(key).read(this.context(pool, key), id, inputs, outputs);
    if (found === undefined) this.state.delete(key);
    else this.state.set(key, { id, inputs: found.inputs, outputs: found.properties, failed });
  }

  private changes(key: string, news: WireMap): string[] {
    const recorded = this.state.get(key);
    if (recorded === undefined) return ["created"];
    const { outputs, inputs, failed } = recorded;
    const changes = resource(key).diff(outputs, inputs, news, []);
    return [...changes.keys(), ...(failed ? ["failed"] : [])];
  }

  private async converge(
    pool: HostPool,
    key: string,
    stated: WireMap,
    forget: boolean,
  ): Promise<boolean> {
    const news = checked(key, stated, this.state.get(key)?.inputs);
    if (this.changes(key, news).length === 0) return false;
    await this.apply(pool, key, news, forget);
    return true;
  }

  /** Creates or updates. `forget`: the result is not recorded. */
  protected async apply(pool: HostPool, key: string, news: WireMap, forget = false): Promise<void> {
    const old = this.state.get(key);
    const context = this.context(pool, key);
    try {
      const made =
        old === undefined
          ? await resource(key).create(context, news, false)
          : {
              id: old.id,
              properties: await resource(key).update(
                context,
                { state: old.outputs, inputs: old.inputs },
                news,
                false,
              ),
            };
      if (forget) return;
      this.state.set(key, { id: made.id, inputs: news, outputs: made.properties, failed: false });
    } catch (error) {
      if (error instanceof InitFailed) {
        const { id, properties: outputs } = error;
        this.state.set(key, { id, inputs: old?.inputs ?? news, outputs, failed: true });
      }
      throw error;
    }
  }

  protected async remove(pool: HostPool, key: string): Promise<void> {
    const recorded = this.state.get(key);
    if (recorded === undefined) return;
    await resource(key).remove(this.context(pool, key), recorded.inputs, recorded.outputs);
    this.state.delete(key);
  }
}

/** The engine's order of deletion: a VM before its volumes, whenever they were created. */
function dependentsFirst(keys: Iterable<string>): string[] {
  const isVm = (key: string): boolean => key.startsWith("MicroVm ");
  const all = [...keys].reverse();
  return [...all.filter(isVm), ...all.filter((key) => !isVm(key))];
}

export function resource(key: string): ResourceHandler {
  const found = RESOURCES_BY_TOKEN.get(`microvm:index:${key.split(" ")[0] ?? ""}`);
  if (found === undefined) throw new Error(`no resource for ${key}`);
  return found;
}

export function checked(key: string, stated: WireMap, olds: WireMap | undefined): WireMap {
  const { inputs, faults } = resource(key).check(stated, olds);
  if (faults.length > 0) throw new Error(`${key}: ${JSON.stringify(faults)}`);
  return inputs;
}
