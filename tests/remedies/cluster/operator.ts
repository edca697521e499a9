/**
 * The operator of a site with a cluster. The real `MicroVm`, `K0sCluster` and `K0sNode` run in
 * process on machines.ts, in the order of the engine, and with a clock that skips each wait.
 */
import { PassThrough } from "node:stream";
import { z } from "zod";
import { ResourceReadFailed, ProviderError, errorText } from "../../../src/base/errors";
import { parseUrn } from "../../../src/base/urn";
import { Wait } from "../../../src/base/wait";
import { pickProperties } from "../../../src/base/wire";
import type { WireMap } from "../../../src/base/wire";
import { ApiConnection } from "../../../src/clients/kube/connection";
import { SshTransport } from "../../../src/clients/ssh/transport";
import { isApiStopped } from "../../../src/observation/stoppedCluster";
import type { HostPool } from "../../../src/provider/lifecycle/pool";
import type { Context } from "../../../src/provider/lifecycle/resource";
import type { ContextMaker } from "../../../src/provider/commands/restart";
import type { StackResource } from "../../../src/commands/stack/stack";
import { checkProviderConfig } from "../../../src/provider/protocol/configuration";
import { Stack, checked, resource } from "../../scripts/stack";
import type { Program } from "../../scripts/stack";
import type { Operator } from "../follow";
import { Machines, parametersIn } from "../../k0s/machines";
import { statusOf } from "../../k0s/objects";
import { STORE, register } from "./site";
import type { Registered, Site } from "./site";

const ofGuest = z.object({ parameters: z.object({ guest_address: z.string().optional() }) });

/** Replaces the connections of the provider, until `jest.restoreAllMocks`. */
function connect(machines: Machines): void {
  const never = new Promise<never>(() => undefined);
  const later = <T>(work: () => T): Promise<T> => Promise.resolve().then(work);
  jest.spyOn(SshTransport.prototype, "run").mockImplementation(function (
    this: SshTransport,
    run,
    doing,
  ) {
    const [, verb, script = ""] =
      /^(reading|running|transferring data) \(?([\w-]+)/.exec(doing) ?? [];
    const parameters = { ...run.parameters, ...parametersIn(run.payload ?? "") };
    if (machines.hanging.has(this.name)) return run.wait.until(never);
    return later(() => {
      machines.requireReachable(this.name, ofGuest.parse(this).parameters.guest_address);
      return machines.answer(this.name, script, parameters, verb === "reading");
    });
  });
  jest.spyOn(SshTransport.prototype, "stream").mockImplementation((_, address, port) =>
    later(() => {
      if (port === 22 || machines.api.answersAt(address)) return new PassThrough();
      throw new ProviderError("unreachable", "connection refused");
    }),
  );
  jest.spyOn(ApiConnection.prototype, "request").mockImplementation(function (
    this: ApiConnection,
    limits,
    request,
  ) {
    if (machines.hanging.has(this.endpoint.address)) return new Wait("API", limits).until(never);
    return later(() => {
      const answer = machines.api.answer(this.endpoint.address, request);
      const body = typeof answer === "string" ? answer : JSON.stringify(answer);
      return { status: statusOf(answer), body };
    });
  });
  // The mocks of the SDK print the warnings of the program.
  jest.spyOn(console, "warn").mockReturnValue();
}

export async function withoutWaiting<T>(work: () => Promise<T>): Promise<T> {
  const run = { hasEnded: false };
  jest.useFakeTimers({ doNotFake: ["nextTick", "queueMicrotask", "setImmediate"] });
  try {
    const result = work();
    const end = (): boolean => (run.hasEnded = true);
    result.then(end, end);
    for (;;) {
      await new Promise(setImmediate);
      if (run.hasEnded) return await result;
      jest.advanceTimersToNextTimer();
    }
  } finally {
    jest.useRealTimers();
  }
}

/** Like the engine, this lets all steps end that have begun. */
async function together(keys: string[], step: (key: string) => Promise<unknown>): Promise<void> {
  const steps = keys.map(step);
  await Promise.allSettled(steps);
  await Promise.all(steps);
}

const CLUSTER = "K0sCluster cluster";

class ClusterStack extends Stack {
  /** What the last refresh could not read. */
  private readonly unread = new Set<string>();

  /** What `K0sCluster` has said in previews. */
  readonly explained: string[] = [];
  readonly saidOfMembers: string[] = [];

  /** Returns what changes. */
  async run({ program, imports }: Registered, isPreview: boolean): Promise<string[]> {
    const changed: string[] = [];
    const step = async (pool: HostPool, key: string): Promise<void> => {
      const stated = await this.imported(pool, key, program, imports);
      const old = this.state.get(key);
      const news = checked(key, stated, old?.inputs);
      const diff = old && resource(key).diff(old.outputs, old.inputs, news, [], pool);
      const paths = diff === undefined ? ["created"] : [...diff.keys()];
      if (old?.failed === true || this.isUnread(pool, key)) paths.push("again");
      if (paths.length === 0) return;
      changed.push(`${key}: ${paths.join(", ")}`);
      const context = this.context(pool, key);
      if (!isPreview) {
        pool.isChanging = true;
        await this.apply(pool, key, news);
      } else if (old === undefined) await resource(key).create(context, news, true);
      else await resource(key).update(context, { ...old, state: old.outputs }, news, true);
    };
    await this.pass(async (pool) => {
      for (const keys of this.stages(program)) await together(keys, (key) => step(pool, key));
      const left = Object.fromEntries(
        [...this.state].filter(([key]) => !(key in program)).map(([key, one]) => [key, one.inputs]),
      );
      changed.push(...Object.keys(left).map((key) => `${key}: deleted`));
      if (!isPreview) await this.removeAll(pool, left);
    });
    return changed;
  }

  /** Runs a command of the program `pulumi-microvm`. */
  command(work: (pool: HostPool, context: Context) => Promise<unknown>): Promise<void> {
    return this.pass(async (pool) => {
      await work(pool, this.context(pool, CLUSTER));
    });
  }

  /** Runs a command that works from the recorded resources, with a context for each URN. */
  async withState<T>(
    work: (contextOf: ContextMaker, resources: StackResource[]) => Promise<T>,
  ): Promise<T | undefined> {
    let result: T | undefined;
    await withoutWaiting(() =>
      this.command(async (pool, context) => {
        pool.isChanging = true;
        const resources = [...this.state].map(([key, recorded]) => {
          const { urn } = this.context(pool, key);
          return { ...recorded, urn, type: parseUrn(urn).type };
        });
        result = await work((urn) => ({ ...context, urn }), resources);
      }),
    );
    return result;
  }

  private isUnread(pool: HostPool, key: string): boolean {
    const { host } = this.state.get(key)?.inputs ?? {};
    if (typeof host === "string" && pool.closed(host) !== undefined) return false;
    return this.unread.has(key) && !(resource(key).isInCluster && isApiStopped({ pool }));
  }

  /** The resources of a stage do not depend on each other. */
  private stages(program: Program): string[][] {
    const stageOf = (key: string): number => {
      if (key.startsWith("MicroVm")) return 0;
      if (key === CLUSTER) return 1;
      return program[key]?.["role"] === "worker" ? 3 : 2;
    };
    return [0, 1, 2, 3].map((stage) =>
      Object.keys(program).filter((key) => stageOf(key) === stage),
    );
  }

  private async removeAll(pool: HostPool, left: Program): Promise<void> {
    pool.isChanging = true;
    for (const keys of this.stages(left).reverse()) {
      await together(keys, async (key) => {
        // The option `deletedWith`.
        if (CLUSTER in left && key.startsWith("K0sNode")) this.state.delete(key);
        else await this.remove(pool, key);
      });
    }
  }

  /** The inputs after the options `import` and `ignoreChanges`. */
  private async imported(
    pool: HostPool,
    key: string,
    program: Program,
    imports: Registered["imports"],
  ): Promise<WireMap> {
    const { id, ignored = [] } = imports.get(key) ?? {};
    if (id !== undefined && !this.state.has(key)) {
      const found = await resource(key).read(this.context(pool, key), id, {}, {});
      if (found === undefined) throw new Error(`${id} does not exist`);
      this.state.set(key, { id, inputs: found.inputs, outputs: found.properties, failed: false });
    }
    const rest = Object.entries(program[key] ?? {}).filter(([name]) => !ignored.includes(name));
    return {
      ...Object.fromEntries(rest),
      ...pickProperties(this.state.get(key)?.inputs ?? {}, ignored),
    };
  }

  protected override context(pool: HostPool, key: string): Context {
    const context = super.context(pool, key);
    const said = key === CLUSTER ? this.explained : this.saidOfMembers;
    context.log.info = (_, text) => void said.push(text);
    return { ...context, deadline: Date.now() + 86_400_000 };
  }

  protected override async read(pool: HostPool, key: string): Promise<void> {
    this.unread.delete(key);
    await super.read(pool, key).catch((error: unknown) => {
      if (!(error instanceof ResourceReadFailed)) throw error;
      this.unread.add(key);
    });
  }
}

export class ClusterOperator implements Operator<Site> {
  readonly machines = new Machines((runner) => STORE.get(runner));
  /** The configuration of the provider: in this pass, and in the state. */
  config: { now: WireMap; recorded?: WireMap | undefined } = { now: {} };
  readonly stack = new ClusterStack("test", () => this.config.now);
  /** The longest wait of a provider in the last pass. The refresh has its own. */
  waitedSeconds = 0;

  constructor() {
    connect(this.machines);
  }

  /** Returns what would change. Throws what the preview refuses. */
  async preview(site: Site): Promise<string[]> {
    const { recorded } = this.config;
    const before = new Map(this.stack.state);
    try {
      return await this.pass(site, true);
    } finally {
      this.stack.restore(before);
      this.config = { now: recorded ?? {}, recorded };
    }
  }

  /** What the preview says of the cluster. */
  async explanation(site: Site): Promise<string> {
    const known = this.stack.explained.length;
    await this.preview(site);
    return this.stack.explained.slice(known).join("\n");
  }

  /** Like `pulumi up`, this begins with a preview. */
  async up(site: Site): Promise<void> {
    await this.preview(site);
    await this.upWithoutPreview(site);
  }

  async upWithoutPreview(site: Site): Promise<void> {
    await this.pass(site, false);
  }

  refusal(site: Site): Promise<string> {
    return this.up(site).then(() => Promise.reject(new Error("the site is accepted")), errorText);
  }

  async expectEmptyPreview(site: Site): Promise<void> {
    expect(await this.preview(site)).toEqual([]);
  }

  /** The refresh has the recorded configuration of the provider. */
  private async pass(site: Site, isPreview: boolean): Promise<string[]> {
    const registered = await register(site);
    const { inputs, faults } = checkProviderConfig(registered.config, this.config.recorded);
    if (faults.length > 0) throw new Error(JSON.stringify(faults));
    return withoutWaiting(async () => {
      const started = Date.now();
      if (this.config.recorded !== undefined) await this.stack.refresh();
      this.config = { now: inputs, recorded: inputs };
      const refreshed = Date.now();
      const changed = await this.stack.run(registered, isPreview);
      this.waitedSeconds = Math.max(refreshed - started, Date.now() - refreshed) / 1000;
      return changed;
    });
  }
}
