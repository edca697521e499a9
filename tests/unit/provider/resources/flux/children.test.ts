/** The wait for the Kustomizations below the root: what it reads, and when it asks for a retry. */
import { REQUESTED_AT } from "../../../../../src/clients/flux/fluxObjects";
import { followUnfinishedChildren } from "../../../../../src/provider/resources/flux/children";

const FAILED = { type: "Ready", status: "False", reason: "ReconciliationFailed", message: "no" };

async function lookAt({ hasNamespace = true, deadline = Infinity, status = {} }) {
  const objects = [
    {
      metadata: { namespace: "f", name: "root" },
      status: { observedGeneration: 0, lastAppliedRevision: "a" },
    },
    {
      metadata: { namespace: "f", name: "backups" },
      spec: { targetNamespace: "wiki" },
      status: { conditions: [FAILED], ...status },
    },
  ];
  const requests: unknown[] = [];
  const api = {
    list: (path: string) => Promise.resolve(path.endsWith("/kustomizations") ? objects : []),
    get: () => Promise.resolve(hasNamespace ? {} : undefined),
    patch: (_: string, body: unknown) => Promise.resolve(requests.push(body)),
  };
  const retry = { requestedAt: "now", deadline };
  const left = await followUnfinishedChildren({}, "Kustomization f/root", () => true, retry)(api);
  return { left, requests };
}

test("it is awaited, and gets another attempt once the namespace exists", async () => {
  expect(await lookAt({ hasNamespace: false })).toEqual({
    left: ["Kustomization f/backups waits for its namespace"],
    requests: [],
  });
  expect(await lookAt({})).toEqual({
    left: ["Kustomization f/backups tries again"],
    requests: [{ metadata: { annotations: { [REQUESTED_AT]: "now" } } }],
  });
});

test.each([
  ["nothing makes the namespace", { hasNamespace: false, deadline: 0 }],
  ["it fails again", { status: { lastHandledReconcileAt: "now" } }],
  ["it has worked before", { status: { lastAppliedRevision: "a" } }],
])("the wait ends if %s", async (_, facts) => {
  expect(await lookAt(facts)).toEqual({ left: [], requests: [] });
});

describe("among 300 Kustomizations", () => {
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => jest.useRealTimers());

  const APPLIED = { observedGeneration: 0, lastAppliedRevision: "a" };

  function followTwo() {
    const statuses: Record<string, object> = { app7: {}, app9: {} };
    const object = (name: string) => ({
      metadata: { namespace: "f", name },
      status: statuses[name] ?? APPLIED,
    });
    const names = Array.from({ length: 300 }, (_, index) => `app${index}`);
    const counts = { lists: 0, gets: 0 };
    const api = {
      list(path: string) {
        if (!path.endsWith("/kustomizations")) return Promise.resolve([]);
        counts.lists += 1;
        return Promise.resolve(names.map(object));
      },
      get(path: string) {
        counts.gets += 1;
        return Promise.resolve(object(path.split("/").at(-1) ?? ""));
      },
    };
    const retry = { requestedAt: "now", deadline: 0 };
    const follow = followUnfinishedChildren({}, "Kustomization f/app0", () => true, retry);
    return { statuses, counts, look: () => follow(api) };
  }

  test("it polls one that is pending, and lists all only when that is done", async () => {
    const { statuses, counts, look } = followTwo();
    for (let poll = 0; poll < 20; poll++) expect(await look()).toHaveLength(2);
    expect(counts).toEqual({ lists: 1, gets: 19 });
    statuses["app9"] = APPLIED;
    expect(await look()).toEqual(["Kustomization f/app7 has not applied its spec yet"]);
    statuses["app7"] = APPLIED;
    expect(await look()).toEqual([]);
    expect(counts.lists).toBe(3);
  });

  test.each([
    ["the polled one", "app9", 0],
    ["another one", "app7", 10_000],
  ])("the failure of %s ends the wait", async (_, name, laterMs) => {
    const { statuses, look } = followTwo();
    expect(await look()).toHaveLength(2);
    statuses[name] = { conditions: [FAILED] };
    jest.advanceTimersByTime(laterMs);
    expect(await look()).toEqual([]);
  });
});
