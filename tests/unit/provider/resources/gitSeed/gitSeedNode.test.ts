/** GitSeed while the node of the Git server is stopped or drained. */
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { gitSeedResource } from "../../../../../src/provider/resources/gitSeed";
import { contextWith, startBench } from "../../../clients/git/gitServers";
import type { Bench } from "../../../clients/git/gitServers";

let bench: Bench;
let said: string[];
beforeEach(async () => {
  bench = await startBench();
  said = [];
});
afterEach(() => bench.close());

function context(): Context {
  const made = contextWith(bench.cluster, said);
  Object.assign(made.pool, { releases: () => ({ cluster: bench.cluster }) });
  return made;
}

const bound = withPulumiLifecycle(gitSeedResource);
const NODE = { node: "worker-1" };
const members = { "worker-1": { host: "h", role: "worker", running: false } };
const DOWN: [string, object][] = [
  ["stopped", { config: { name: "production", members } }],
  ["drained", { isDrained: true }],
];
const WARNING = /^warning: platform\/cluster: nothing is pushed, because the node worker-1 /m;

async function seeded() {
  const commit = bench.user.commit("one");
  const inputs = bench.user.inputs(NODE);
  const state = await gitSeedResource.converge(context(), inputs, undefined, undefined);
  return { commit, before: { inputs, state: { ...inputs, ...state } } };
}

test.each(DOWN)("without a new commit, a %s node changes nothing", async (_, down) => {
  const { commit, before } = await seeded();
  Object.assign(bench.cluster, { isReady: false }, down);
  const found = await bound.read(context(), "id", before.inputs, before.state);
  expect(found?.properties).toMatchObject({ status: "seeded", seeded: commit });
  // The engine requests this update if an earlier refresh has failed.
  const updated = await bound.update(context(), before, before.inputs, false);
  expect(updated).toMatchObject({ status: "seeded", seeded: commit });
  expect(said.join("\n")).toMatch(WARNING);
});

test("a server that answers costs a plan one port-forward, and no look at its node", async () => {
  const { before } = await seeded();
  bench.user.commit("two");
  const { forwards, requests } = bench.cluster;
  forwards.length = 0;
  requests.length = 0;
  await bound.update(context(), before, bench.user.inputs(NODE), true);
  expect(said.join("\n")).toContain("up will push");
  expect(forwards).toHaveLength(1);
  expect(requests).not.toContain("GET /api/v1/nodes/worker-1");
});

test.each(DOWN)("a commit is pushed when the %s node is back", async (_, down) => {
  const { commit, before } = await seeded();
  const next = bench.user.commit("two");
  const news = bench.user.inputs(NODE);
  Object.assign(bench.cluster, { isReady: false }, down);
  await bound.update(context(), before, news, true);
  expect(said.join("\n")).toMatch(/^platform\/cluster: nothing is pushed/m);
  const late = await bound.update(context(), before, news, false);
  expect(late).toMatchObject({ status: "behind", seeded: commit });

  bench.cluster.isReady = true;
  const found = await bound.read(context(), "id", news, late);
  const state = found?.properties ?? {};
  expect([...bound.diff(state, news, news, []).keys()]).toEqual(["status"]);
  const updated = await bound.update(context(), { state, inputs: news }, news, false);
  expect(updated).toMatchObject({ status: "seeded", seeded: next });
});

test("the warning about a node on a forgotten hypervisor has a remedy", async () => {
  const { before } = await seeded();
  Object.assign(bench.cluster, { isReady: false, config: { name: "production", members } });
  const made = context();
  Object.assign(made.pool, { closed: () => "forgotten" });
  await bound.update(made, before, before.inputs, false);
  expect(said.join("\n")).toMatch(WARNING);
  expect(said.join("\n")).toContain("Set another worker as gitops.seeds.gitea.node");
});

describe("a server that has moved to another node, with an empty volume", () => {
  test("is seeded, although it was silent during the refresh", async () => {
    const { before } = await seeded();
    bench.gitea.lose();
    Object.assign(bench.cluster, { isReady: false, isDrained: true });
    const found = await bound.read(context(), "id", before.inputs, before.state);
    const state = found?.properties ?? {};
    const news = bench.user.inputs({ node: "worker-2" });
    expect([...bound.diff(state, before.inputs, news, []).keys()]).toEqual(["node"]);

    bench.cluster.isReady = true;
    await bound.update(context(), { state, inputs: before.inputs }, news, false);
    const pushed = await gitSeedResource.observe(context(), news, undefined);
    expect(pushed).toMatchObject({ status: "seeded" });
  });

  test("is seeded later if the new node is down", async () => {
    const { commit, before } = await seeded();
    const inputs = { ...before.inputs, node: "worker-2" };
    Object.assign(bench.cluster, { isReady: false, isDrained: true });
    const updated = await bound.update(context(), { ...before, inputs }, before.inputs, false);
    expect(updated).toMatchObject({ status: "behind", seeded: commit });
  });
});

test("the preview refuses a move that leaves commits behind, until they are merged", async () => {
  const { before } = await seeded();
  const theirs = bench.user.commit("by hand");
  await bound.update(context(), before, bench.user.inputs(NODE), false);
  const preview = () =>
    bound.update(context(), before, bench.user.inputs({ node: "worker-2" }), true);
  bench.user.git("reset", "--hard", "HEAD^");
  await expect(preview()).rejects.toThrow(`would move without the commit ${theirs}`);
  bench.user.git("merge", theirs);
  await preview();
  expect(said.join()).toContain("up will push the commit");
});

test("a node that an older version did not record changes nothing", async () => {
  const { before } = await seeded();
  const inputs = bench.user.inputs();
  expect([...bound.diff(before.state, inputs, before.inputs, []).keys()]).toEqual([]);
});

test("a server that is down on a running node is an error", async () => {
  const { before } = await seeded();
  bench.cluster.isReady = false;
  await expect(bound.read(context(), "id", before.inputs, before.state)).rejects.toMatchObject({
    reasons: [expect.stringContaining("none of its pods is ready")],
  });
});

test("a server that lacks objects is drift, and is seeded when it is restored", async () => {
  const { before, commit } = await seeded();
  const { inputs } = before;
  const damaged = context();
  const releases = { cluster: bench.cluster, hasDamage: () => Promise.resolve(true) };
  Object.assign(damaged.pool, { releases: () => releases });
  bench.cluster.isReady = false;
  const state = (await bound.read(damaged, "id", inputs, before.state))?.properties ?? {};
  expect([...bound.diff(state, inputs, inputs, []).keys()]).toEqual(["status"]);
  await bound.update(damaged, { state, inputs }, inputs, true);
  expect(said.join()).toContain("when Gitea is restored");
  bench.cluster.isReady = true;
  const after = await bound.update(context(), { state, inputs }, inputs, false);
  expect(after).toMatchObject({ status: "seeded", seeded: commit });
});
