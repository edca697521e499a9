/** How lifecycle.ts treats a resource, shown with one that exists only in memory. */
import { z } from "zod";
import { HostPool } from "../../../../src/provider/lifecycle/pool";
import { ProviderError } from "../../../../src/base/errors";
import { withPulumiLifecycle } from "../../../../src/provider/lifecycle/lifecycle";
import { localConfigSchema } from "../../../../src/base/configSchema";
import { silentLog } from "../../../../src/base/log";
import type {
  ResourceHandler,
  Context,
  ResourceDefinition,
} from "../../../../src/provider/lifecycle/resource";
import { contextOf } from "../context";

const inputs = z.object({ host: z.string(), size: z.number(), note: z.string().default("") });
const outputs = z.object({ live: z.number() });
type Inputs = z.infer<typeof inputs>;
type State = z.infer<typeof outputs>;

const thing: ResourceDefinition<Inputs, State> = {
  type: "Thing",
  description: "",
  inputs,
  outputs,
  timeoutSeconds: 1,
  immutable: {},
  incidental: ["note"],
  mirrored: [],
  id: ({ host }) => host,
  drift: ({ size }, { live }) => (live === size ? [] : ["live"]),
  predict: ({ size }) => ({ live: size }),
  explain: (_context, { isNew, inputs: { size }, observed, before }) =>
    isNew
      ? `new ${size} (${observed?.live})`
      : size === before?.size
        ? undefined
        : `${before?.size} (${observed?.live}) -> ${size}`,
  observe: () => Promise.resolve({ live: 1 }),
  converge: (_context, { size }) => Promise.resolve({ live: size }),
  remove: () => Promise.resolve(),
};

const state = { host: "h", size: 1, live: 1 };
const old = { host: "h", size: 1, note: "a" };

describe("an incidental input", () => {
  const changed = (news: object, of: object = old, ignored: string[] = []): string[] => [
    ...withPulumiLifecycle(thing)
      .diff(state, { ...of }, { ...old, ...news }, ignored)
      .keys(),
  ];

  test("alone changes nothing", () => expect(changed({ note: "b" })).toEqual([]));
  test("changes nothing if an older state lacks it", () => {
    expect(changed({}, { host: "h", size: 1 })).toEqual([]);
  });
  test("is shown together with another change", () => {
    expect(changed({ note: "b", size: 2 }).sort()).toEqual(["note", "size"]);
  });
  test("is not shown together with an ignored change", () => {
    expect(changed({ note: "b", size: 2 }, old, ["size", "live"])).toEqual([]);
  });
});

describe("an output that differs from the inputs", () => {
  const changed = (live: number, news: object, ignored: string[] = []): string[] =>
    [
      ...withPulumiLifecycle(thing)
        .diff({ ...state, live }, old, { ...old, ...news }, ignored)
        .keys(),
    ].sort();

  test("is drift without a change of the site", () => expect(changed(3, {})).toEqual(["live"]));
  test("is not shown if the change of the site causes the difference", () => {
    expect(changed(1, { size: 2 })).toEqual(["size"]);
  });
  test("is shown with a change of the site if it was drift before", () => {
    expect(changed(3, { size: 2 })).toEqual(["live", "size"]);
  });
  test("is shown if the change of the site is ignored", () => {
    expect(changed(1, { size: 2 }, ["size"])).toEqual(["live"]);
    expect(changed(3, { note: "b" })).toEqual(["live", "note"]);
  });
});

describe("explain", () => {
  let lines: string[];
  beforeEach(() => (lines = []));

  function logging(): Context {
    return {
      urn: "urn",
      deadline: Date.now() + 1000,
      workSeconds: 1,
      signal: new AbortController().signal,
      status: () => undefined,
      pool: new HostPool({ hosts: {}, agent: false, identityFiles: [], privateKey: undefined }),
      log: { ...silentLog, info: (urn, message) => lines.push(`${urn}: ${message}`) },
    };
  }

  async function said(preview: boolean, news: object, before: object = old): Promise<string[]> {
    lines = [];
    await withPulumiLifecycle(thing).update(
      logging(),
      { state, inputs: { ...before } },
      { ...old, ...news },
      preview,
    );
    return lines;
  }

  test("is logged by the preview of a creation, which knows that it is one", async () => {
    await withPulumiLifecycle(thing).create(logging(), old, true);
    await withPulumiLifecycle(thing).create(logging(), old, false);
    expect(lines).toEqual(["urn: new 1 (1)"]);
  });

  test("is logged only by the preview of an update", async () => {
    expect(await said(true, { size: 2 })).toEqual(["urn: 1 (1) -> 2"]);
    expect(await said(false, { size: 2 })).toEqual([]);
    expect(await said(true, { size: 1 })).toEqual([]);
  });

  test("gets no previous inputs if the recorded ones cannot be read", async () => {
    expect(await said(true, { size: 2 }, { host: 7 })).toEqual(["urn: undefined (1) -> 2"]);
  });
});

describe("a cluster that does not answer", () => {
  const silent = () =>
    Promise.reject(new ProviderError("unreachable", "prod: no controller answers", "Look."));
  const inCluster = withPulumiLifecycle({ ...thing, isInCluster: true, observe: silent });
  const said: string[] = [];
  const log = { warning: (_urn: string, text: string) => said.push(text) };
  const context = contextOf("a::b::c::one", log);
  const before = { state, inputs: { ...old } };
  const news = { ...old, size: 2 };

  test("leaves the recorded state in a preview, and is said once", async () => {
    expect(await inCluster.update(context, before, news, true)).toEqual({ ...news, live: 2 });
    const other = { ...context, urn: "a::b::c::other" };
    expect(await inCluster.update(other, before, old, true)).toEqual({ ...old, ...state });
    expect(said).toEqual([expect.stringMatching(/^prod: no .*\n.*shows the recorded state/s)]);
  });

  test("is an error in an up, and for resources of a host", async () => {
    await expect(inCluster.update(context, before, news, false)).rejects.toThrow("prod");
    const onHost = withPulumiLifecycle({ ...thing, observe: silent });
    await expect(onHost.update(context, before, news, true)).rejects.toThrow("prod");
  });
});

test("the state after a failed update keeps what only the recorded one has", async () => {
  const failing: typeof thing = {
    ...thing,
    observe: (_context, _wanted, recorded) => Promise.resolve(recorded ?? { live: 0 }),
    converge: () => Promise.reject(new Error("no space")),
    owned: () => true,
  };
  const before = { state: { ...state, live: 7 }, inputs: { ...old } };
  const update = (resource: typeof thing): Promise<unknown> =>
    withPulumiLifecycle(resource).update(
      contextOf("a::b::c::one"),
      before,
      { ...old, size: 2 },
      false,
    );
  await expect(update(failing)).rejects.toMatchObject({
    properties: { live: 7 },
    reasons: ["no space"],
  });
  // Then the engine records nothing, and the next update has the same inputs before it.
  await expect(update({ ...failing, keepsInputs: true })).rejects.not.toHaveProperty("inputs");
});

test("a cancelled creation is recorded; a cancelled update leaves the recorded state", async () => {
  /** The run is cancelled while the host makes the change. */
  const cancelled = (work: (bound: ResourceHandler, context: Context) => Promise<unknown>) => {
    const run = new AbortController();
    const resource: typeof thing = {
      ...thing,
      observe: ({ signal }) =>
        signal.aborted ? Promise.reject(new Error("no answer")) : Promise.resolve({ live: 7 }),
      converge: () => {
        run.abort();
        return Promise.reject(new Error("cancelled"));
      },
      owned: () => true,
    };
    return work(withPulumiLifecycle(resource), {
      ...contextOf("a::b::c::one"),
      signal: run.signal,
    });
  };
  const creation = cancelled((bound, context) => bound.create(context, old, false));
  await expect(creation).rejects.toMatchObject({ properties: { live: 7 }, reasons: ["cancelled"] });
  const before = { state, inputs: { ...old } };
  const update = cancelled((bound, context) => bound.update(context, before, old, false));
  await expect(update).rejects.not.toHaveProperty("inputs");
});

describe("the removal of an object on a forgotten host", () => {
  const h = { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA", forget: true };
  const pool = new HostPool(localConfigSchema.parse({ hosts: { h }, agent: false }));
  const refused = (): Promise<never> => Promise.reject(new Error("the host was contacted"));

  test("removes what other machines have of it", async () => {
    const said: string[] = [];
    const forgotten: Inputs[] = [];
    const forget: NonNullable<typeof thing.forget> = (_context, wanted) => {
      forgotten.push(wanted);
      return Promise.resolve();
    };
    const log = { info: (_urn: string, text: string) => said.push(text) };
    const context = { ...contextOf("a::b::c::thing", log), pool };
    await withPulumiLifecycle({ ...thing, remove: refused, forget }).remove(context, old, state);
    expect(forgotten).toEqual([old]);
    expect(said).toEqual([expect.stringContaining("h: Thing thing left the state")]);
  });

  test("fails if that fails, so that the next run does it", async () => {
    const forget = (): Promise<void> => Promise.reject(new Error("the cluster does not answer"));
    const removing = withPulumiLifecycle({ ...thing, forget }).remove(
      { ...contextOf("u"), pool },
      old,
      state,
    );
    await expect(removing).rejects.toThrow("the cluster does not answer");
  });
});
