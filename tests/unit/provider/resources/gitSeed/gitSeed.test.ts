/** GitSeed with real Git processes and a real `git http-backend`. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync, chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import { gitSeedResource } from "../../../../../src/provider/resources/gitSeed";
import type { Inputs, State } from "../../../../../src/contract/resources/gitSeed";
import { SecretValue, UNKNOWN_VALUE } from "../../../../../src/base/wire";
import type { WireMap } from "../../../../../src/base/wire";
import { gitBranchSchema } from "../../../../../src/site/gitops/schema";
import { documented } from "../../../../troubleshooting";
import { PASSWORD, contextWith, startBench } from "../../../clients/git/gitServers";
import type { Bench } from "../../../clients/git/gitServers";

let bench: Bench;
let said: string[];
beforeEach(async () => {
  bench = await startBench();
  said = [];
});
afterEach(() => bench.close());

const context = () => contextWith(bench.cluster, said);
const observe = (wanted: Inputs, recorded?: State) =>
  gitSeedResource.observe(context(), wanted, recorded);
const converge = async (wanted: Inputs, recorded?: State): Promise<State> => {
  const observed = await observe(wanted, recorded);
  await gitSeedResource.refuse?.(context(), wanted, observed, recorded, undefined);
  return gitSeedResource.converge(context(), wanted, observed, recorded);
};
const explained = (inputs: Inputs, observed?: State) =>
  gitSeedResource.explain?.(context(), { isNew: true, inputs, observed, before: undefined });
const headOf = (branch = "main"): string =>
  execFileSync("git", ["-C", bench.gitea.pathOf("platform/cluster"), "rev-parse", branch], {
    encoding: "utf8",
  }).trim();

test("makes owner and repository, pushes, and then has nothing to do", async () => {
  const commit = bench.user.commit("one");
  const wanted = bench.user.inputs();
  expect(await observe(wanted)).toEqual({ status: "absent", seeded: "" });
  const state = await converge(wanted);
  expect(state).toEqual({ status: "seeded", seeded: commit });
  expect(headOf()).toBe(commit);
  bench.gitea.requests.length = 0;
  bench.cluster.requests.length = 0;
  expect(await observe(wanted, state)).toEqual(state);
  expect(gitSeedResource.drift(wanted, state)).toEqual([]);
  // A pass without changes: one list of heads, over one forward.
  expect(bench.gitea.requests).toEqual(["GET /platform/cluster.git/info/refs"]);
  expect(bench.cluster.requests).toHaveLength(2);
  expect(bench.cluster.forwards.at(-1)).toEqual({ namespace: "gitea", pod: "gitea-1", port: 3001 });
});

test("pushes to a repository of the user itself, and continues after a crash", async () => {
  const commit = bench.user.commit("one");
  const wanted = bench.user.inputs({ repository: "gitops/tree" });
  bench.gitea.create("gitops/tree");
  expect(await observe(wanted)).toMatchObject({ status: "empty" });
  expect(await converge(wanted)).toMatchObject({ seeded: commit });
  expect(await converge(wanted)).toMatchObject({ seeded: commit, status: "seeded" });
});

test("a public repository becomes private when Flux gets a login", async () => {
  bench.user.commit("one");
  const before = bench.user.inputs({ isPublic: true });
  const state = await converge(before);
  expect([...bench.gitea.publicRepositories]).toEqual(["platform/cluster"]);
  await gitSeedResource.converge(context(), bench.user.inputs(), state, state, before);
  expect([...bench.gitea.publicRepositories]).toEqual([]);
});

test("a further commit is a fast-forward", async () => {
  bench.user.commit("one");
  const state = await converge(bench.user.inputs());
  const commit = bench.user.commit("two");
  const wanted = bench.user.inputs();
  expect(await explained(wanted, state)).toBe(
    `platform/cluster: up will push ${commit.slice(0, 12)} to main`,
  );
  expect(await converge(wanted, state)).toMatchObject({ seeded: commit });
  expect(headOf()).toBe(commit);
});

test("a suspended Flux is refused by the preview, and before the push", async () => {
  const applied = bench.user.commit("one");
  const state = await converge(bench.user.inputs());
  bench.user.commit("two");
  Object.assign(bench.cluster, { applied });
  await explained(bench.user.inputs(), state);
  expect(said.join("\n")).not.toContain("suspended");
  bench.cluster.isSuspended = true;
  const wanted = bench.user.inputs({ managesFlux: true });
  const says = /flux-system\/flux-system is suspended.*\n.*flux resume kustomization flux-system/;
  await expect(explained(wanted, state)).rejects.toThrow(says);
  await expect(converge(wanted, state)).rejects.toThrow(says);
  expect(headOf()).toBe(applied);
});

test("a preview reads the source and the root Kustomization of Flux once", async () => {
  bench.cluster.applied = bench.user.commit("one");
  const state = await converge(bench.user.inputs());
  bench.user.commit("two");
  bench.cluster.requests.length = 0;
  await explained(bench.user.inputs(), state);
  expect(bench.cluster.requests.filter((request) => request.includes("fluxcd.io"))).toHaveLength(2);
});

test("a branch that is ahead is reported, is not drift, and stays as it is", async () => {
  const commit = bench.user.commit("one");
  const wanted = bench.user.inputs();
  const state = await converge(wanted);
  const ahead = bench.pushByOthers("theirs");
  expect(await observe(wanted, state)).toEqual(state);
  expect(await converge(wanted, state)).toEqual({ status: "seeded", seeded: commit });
  expect(headOf()).toBe(ahead);
  expect(said.join("\n")).toMatch(/warning: .*main at \w{12} is ahead .* nothing is pushed/);
});

test("the revert of a push by hand is pushed, although it has the recorded content", async () => {
  bench.user.commit("one");
  const recorded = bench.user.inputs();
  const state = await converge(recorded);
  bench.user.commit("by hand");
  await converge(bench.user.inputs(), state);
  expect(await observe(recorded, state)).toEqual(state);
  bench.user.git("revert", "--no-edit", "HEAD");
  expect(await observe(recorded, state)).toMatchObject({ status: "differs" });
  const wanted = bench.user.inputs();
  const pushed = await converge(wanted, state);
  expect([headOf(), await observe(wanted, pushed)]).toEqual([wanted.commit, pushed]);
});

test("Git decides whether a moved branch has the commit, also without the checkout", async () => {
  bench.user.commit("one");
  const state = await converge(bench.user.inputs());
  const other = bench.user.git("commit-tree", "-m", "another history", "HEAD^{tree}");
  const wanted = bench.user.inputs({ directory: "/nonexistent" });
  bench.pushByOthers("theirs");
  expect(await observe(wanted, state)).toEqual(state);
  const foreign = { ...state, seeded: other };
  expect(await observe(wanted, foreign)).toMatchObject({ status: "differs" });
  expect(await observe(bench.user.inputs(), foreign)).toMatchObject({ status: "differs" });
});

test("a branch that has diverged is refused with both commits, and never forced", async () => {
  bench.user.commit("one");
  const state = await converge(bench.user.inputs());
  const theirs = bench.pushByOthers("theirs");
  const ours = bench.user.commit("ours");
  const wanted = bench.user.inputs();
  const failure = await converge(wanted, state).catch(String);
  expect(failure).toContain(theirs);
  expect(failure).toContain(ours);
  expect(failure).toMatch(documented("diverged branch"));
  expect(failure).toMatch(/have diverged; nothing was pushed\n.*merge it with a merge commit/);
  expect(headOf()).toBe(theirs);
  await expect(explained(wanted, state)).rejects.toThrow(/have diverged/);
});

test("a push of others at the same moment is never overwritten", async () => {
  bench.user.commit("one");
  const state = await converge(bench.user.inputs());
  bench.user.commit("ours");
  let theirs = "";
  const status = (text: string): void => {
    if (text.startsWith("pushing")) theirs = bench.pushByOthers("theirs");
  };
  const work = gitSeedResource.converge(
    { ...context(), status },
    bench.user.inputs(),
    state,
    state,
  );
  await expect(work).rejects.toThrow(/somebody has pushed meanwhile[^]*Run up again/);
  expect(headOf()).toBe(theirs);
});

test.each(["incorrect old value provided", "reference already exists"])(
  "a concurrent push is named, also in the words of a newer Git server: %s",
  async (words) => {
    bench.user.commit("one");
    const hooks = join(bench.gitea.create("platform/cluster"), "hooks");
    bench.gitea.addOrganization("platform", "gitops");
    mkdirSync(hooks);
    const hook = `#!/bin/sh\necho '${words}' >&2\nexit 1\n`;
    writeFileSync(join(hooks, "pre-receive"), hook, { mode: 0o755 });
    await expect(converge(bench.user.inputs())).rejects.toThrow(/somebody has pushed meanwhile/);
  },
);

test("a server that does not answer is waited for, and then named", async () => {
  bench.user.commit("one");
  await bench.gitea.close();
  // On a busy machine, the wait lasts until its first look at the images.
  Object.assign(bench.cluster, { imagePulls: () => Promise.resolve([]) });
  const late = { ...context(), workSeconds: 1 };
  await expect(
    gitSeedResource.converge(late, bench.user.inputs(), undefined, undefined),
  ).rejects.toThrow(
    /timed out while waiting for the Git server gitea\/gitea-http; last error: .*does not answer/,
  );
});

test("a repository with unrelated content is not taken over", async () => {
  bench.user.commit("theirs");
  await converge(bench.user.inputs());
  const theirs = headOf();
  bench.user.git("checkout", "--quiet", "--orphan", "other");
  bench.user.commit("ours");
  await expect(converge(bench.user.inputs())).rejects.toThrow(/diverged/);
  expect(headOf()).toBe(theirs);
});

test.each(["user", "organization"])(
  "pushes nothing to a repository of another %s",
  async (kind) => {
    bench.user.commit("one");
    if (kind === "user") bench.gitea.addUser("platform");
    else bench.gitea.addOrganization("platform", "mallory");
    bench.gitea.create("platform/cluster");
    const wanted = bench.user.inputs();
    await expect(converge(wanted)).rejects.toThrow(
      /platform is not an organization that gitops owns/,
    );
    expect(await observe(wanted)).toMatchObject({ status: "empty" });
  },
);

test("a server that has lost its volume is seeded again", async () => {
  const commit = bench.user.commit("one");
  const wanted = bench.user.inputs();
  const state = await converge(wanted);
  bench.gitea.lose();
  const seen = await observe(wanted, state);
  expect(seen).toMatchObject({ status: "absent" });
  expect(seen && gitSeedResource.drift(wanted, seen)).toEqual(["status"]);
  expect(await converge(wanted, seen)).toMatchObject({ seeded: commit, status: "seeded" });
});

test("a protected branch, a wrong password and a silent server are one clear error", async () => {
  bench.user.commit("one");
  const state = await converge(bench.user.inputs());
  bench.user.commit("two");
  bench.gitea.protect("platform/cluster", "main");
  await expect(converge(bench.user.inputs(), state)).rejects.toThrow(
    /it is protected[^]*\n {2}Allow pushes of gitops/,
  );
  await expect(observe(bench.user.inputs({ password: "wrong-canary" }), state)).rejects.toThrow(
    /^gitea\/gitea-http: the Git server rejects the password of gitops\n.*giteaPassword/,
  );
  bench.cluster.isReady = false;
  await expect(observe(bench.user.inputs(), state)).rejects.toThrow(
    /gitea\/gitea-http is unavailable: none of its pods is ready\n.*get pods.* PVC gitea-data /,
  );
  // Before its creation, nothing is known of it.
  expect(await observe(bench.user.inputs())).toBeUndefined();
});

test("an up changes a changed password in the server, and its preview does not", async () => {
  const commit = bench.user.commit("one");
  const inputs = bench.user.inputs();
  const state = await converge(inputs);
  const wanted = { ...inputs, password: "another-canary" };
  const before = { state: { ...inputs, ...state }, inputs: { ...inputs } };
  const update = (preview: boolean) =>
    withPulumiLifecycle(gitSeedResource).update(context(), before, { ...wanted }, preview);
  await update(true);
  expect(await observe(inputs, state)).toEqual(state);
  expect(await update(false)).toMatchObject({ status: "seeded", seeded: commit });
  expect(await observe(wanted, state)).toEqual(state);
  // As after a run that was interrupted before it recorded the change.
  expect(await update(false)).toMatchObject({ status: "seeded" });
  expect(said.join()).not.toContain("canary");
});

test.each(["unreachable", "deadline"] as const)(
  "waits until konnectivity has an agent (%s)",
  async (refusal) => {
    const commit = bench.user.commit("one");
    Object.assign(bench.cluster, { refusals: 2, refusal });
    expect(
      await gitSeedResource.converge(context(), bench.user.inputs(), undefined, undefined),
    ).toMatchObject({ seeded: commit });
    expect(said).toContain("status: waiting for the Git server gitea/gitea-http");
  },
);

describe("an update while the server's pod is not ready, as after a restart of its node", () => {
  async function changed() {
    bench.user.commit("one");
    const inputs = bench.user.inputs();
    const before = { state: { ...inputs, ...(await converge(inputs)) }, inputs };
    const commit = bench.user.commit("two");
    bench.cluster.isReady = false;
    return { before, commit, news: bench.user.inputs() };
  }

  test("waits for it", async () => {
    const { before, commit, news } = await changed();
    const status = (text: string): void => {
      if (text.startsWith("waiting for the Git server")) bench.cluster.isReady = true;
    };
    const properties = await withPulumiLifecycle(gitSeedResource).update(
      { ...context(), status },
      before,
      news,
      false,
    );
    expect(properties).toMatchObject({ status: "seeded", seeded: commit });
  });

  test("names the volume claim if it does not become ready", async () => {
    const { before, news } = await changed();
    const late = { ...context(), workSeconds: 1 };
    await expect(
      withPulumiLifecycle(gitSeedResource).update(late, before, news, false),
    ).rejects.toThrow(
      /timed out .*none of its pods is ready\n.* PVC gitea-data is lost, see \S+docs/,
    );
  });

  test("is shown by a preview as it is recorded, and a refresh fails", async () => {
    const { before, news } = await changed();
    const shown = await withPulumiLifecycle(gitSeedResource).update(context(), before, news, true);
    expect(shown).toMatchObject({ status: "seeded" });
    expect(said.join()).toContain("This preview shows the recorded state");
    await expect(
      withPulumiLifecycle(gitSeedResource).read(context(), "id", before.inputs, before.state),
    ).rejects.toMatchObject({ reasons: [expect.stringContaining("none of its pods is ready")] });
  });
});

test("uses neither hooks nor the configuration of the user, and shows no password", async () => {
  const hook = join(bench.user.path, ".git", "hooks", "pre-push");
  mkdirSync(join(hook, ".."), { recursive: true });
  writeFileSync(hook, `#!/bin/sh\necho ran >'${bench.directory}/hook'\n`);
  chmodSync(hook, 0o755);
  bench.user.git("config", "credential.helper", `!echo ran >'${bench.directory}/helper'`);
  bench.user.git("config", "http.proxy", "http://127.0.0.1:1");
  bench.user.git("config", "remote.pushDefault", "nowhere");
  bench.user.commit("one");
  const before = readFileSync(join(bench.user.path, ".git", "config"), "utf8");
  const state = await converge(bench.user.inputs());
  expect(() => readFileSync(join(bench.directory, "hook"))).toThrow();
  expect(() => readFileSync(join(bench.directory, "helper"))).toThrow();
  expect(readFileSync(join(bench.user.path, ".git", "config"), "utf8")).toBe(before);
  expect(JSON.stringify([state, said])).not.toContain(PASSWORD);
});

test("a shallow clone is refused, with the remedy", async () => {
  bench.user.commit("one");
  bench.user.commit("two");
  const clone = join(bench.directory, "clone");
  bench.user.git("clone", "--quiet", "--depth=1", `file://${bench.user.path}`, clone);
  const wanted = bench.user.inputs({ directory: clone });
  await expect(converge(wanted)).rejects.toThrow(/is a shallow clone[^]*fetch-depth: 0/);
});

test("says what a push leaves out", async () => {
  bench.user.commit("one");
  const head = bench.user.head();
  bench.user.git("update-index", "--add", "--cacheinfo", `160000,${head},gitops/module`);
  bench.user.git("commit", "--quiet", "--message", "module");
  await explained(bench.user.inputs());
  expect(said.filter((line) => line.startsWith("warning"))).toEqual([
    "warning: platform/cluster: the submodule gitops/module: only its commit is pushed",
  ]);
});

describe("the lifecycle", () => {
  const bound = withPulumiLifecycle(gitSeedResource);
  const values = (more: object = {}): WireMap => ({
    ...bench.user.inputs(more),
    password: new SecretValue(PASSWORD),
  });

  test("another commit of equal content, or another checkout, is not a change", async () => {
    bench.user.commit("one");
    const news = values();
    const state: WireMap = { ...news, status: "seeded", seeded: "a" };
    const moved = { ...news, commit: "b".repeat(40), directory: "/elsewhere" };
    expect([...bound.diff(state, news, moved, []).keys()]).toEqual([]);
    const changed = { ...moved, content: "c".repeat(40) };
    expect([...bound.diff(state, news, changed, []).keys()].sort()).toEqual([
      "commit",
      "content",
      "directory",
    ]);
    await Promise.resolve();
  });

  test("a preview of a change compares the branch once", async () => {
    bench.user.commit("one");
    const before = await bound.create(context(), values(), false);
    bench.user.commit("two");
    bench.gitea.requests.length = 0;
    const old = { state: before.properties, inputs: before.properties };
    await bound.update(context(), old, values(), true);
    expect(bench.gitea.requests).toEqual(["GET /platform/cluster.git/info/refs"]);
  });

  test("a preview does not know the head, and makes nothing", async () => {
    bench.user.commit("one");
    const { properties } = await bound.create(context(), values(), true);
    expect(properties["seeded"]).toBe(UNKNOWN_VALUE);
    expect(properties["password"]).toEqual(new SecretValue(PASSWORD));
    expect(bench.gitea.requests.filter((one) => !one.startsWith("GET"))).toEqual([]);
  });

  test("a preview does not depend on whether somebody has pushed the commit already", async () => {
    bench.user.commit("one");
    const before = await bound.create(context(), values(), false);
    const commit = bench.user.commit("two");
    await converge(bench.user.inputs());
    expect(headOf()).toBe(commit);
    const old = { state: before.properties, inputs: before.properties };
    expect((await bound.update(context(), old, values(), true))["seeded"]).toBe(UNKNOWN_VALUE);
    expect((await bound.create(context(), values(), true)).properties["seeded"]).toBe(
      UNKNOWN_VALUE,
    );
  });

  test("accepts the same names of branches as the site file", () => {
    bench.user.commit("one");
    const isAccepted = (name: string): boolean[] => [
      bound.check(values({ branch: name }), undefined).faults.length === 0,
      gitBranchSchema.safeParse(name).success,
    ];
    for (const name of ["main", "release/1.x", "a_b/-c"]) {
      expect([name, ...isAccepted(name)]).toEqual([name, true, true]);
    }
    for (const name of ["a+b", "a@b", "a..b", "a/.b", "a.lock/b", "a/", "-a"]) {
      expect([name, ...isAccepted(name)]).toEqual([name, false, false]);
    }
  });

  test("rejects what is not a repository, branch or commit", () => {
    bench.user.commit("one");
    const faults = bound
      .check(values({ repository: "../x", branch: "--force", commit: "HEAD" }), undefined)
      .faults.map(({ property }) => property);
    expect(faults.sort()).toEqual(["branch", "commit", "repository"]);
  });
});
