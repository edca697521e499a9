/** GitSeed pushes no new Secret in plain text, with real Git. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { errorText } from "../../../../../src/contract/errors";
import type { State } from "../../../../../src/contract/resources/gitSeed";
import { gitSeedResource } from "../../../../../src/provider/resources/gitSeed";
import { UserRepository, contextWith, startBench } from "../../../clients/git/gitServers";
import type { Bench } from "../../../clients/git/gitServers";

let bench: Bench;
let said: string[];
beforeEach(async () => {
  bench = await startBench();
  said = [];
});
afterEach(() => bench.close());

const ENCRYPTED = "ENC[AES256_GCM,data:a]";
const cover = (): string =>
  bench.user.commit("creation_rules: [path_regex: sops]", "gitops/.sops.yaml");
const commitSecret = (value: string, user = bench.user): string =>
  user.commit(`kind: Secret\nstringData:\n  a: ${value}`, "gitops/dä b.sops.yaml");
const push = (recorded?: State, more?: object): Promise<State> =>
  gitSeedResource.converge(
    contextWith(bench.cluster, said),
    bench.user.inputs(more),
    recorded,
    recorded,
  );
const onServer = (): string =>
  bench.user.git(
    "--git-dir",
    bench.gitea.pathOf("platform/cluster"),
    "log",
    "--all",
    "-p",
    "--format=",
  );

/** The refusal, which must be the same in the preview and in an `up` without one. */
async function refusal(observed?: State, more?: object): Promise<string> {
  const text = await push(observed, more).then(() => "pushed", errorText);
  const change = { isNew: !observed, inputs: bench.user.inputs(more), observed, before: undefined };
  await expect(gitSeedResource.explain?.(contextWith(bench.cluster), change)).rejects.toThrow(text);
  expect(text).not.toContain("canary");
  return text;
}

async function squashAndPush(text: string, state?: State): Promise<void> {
  execFileSync("sh", ["-c", /git -C .*/.exec(text)?.[0] ?? "false"]);
  await push(state);
  expect(onServer()).toContain(ENCRYPTED);
  expect(onServer()).not.toContain("canary");
}

test("a new cluster gets no plain text from the first commit", async () => {
  commitSecret("canary");
  cover();
  const text = await refusal();
  expect(text).toMatch(/sops.yaml:1 has a Secret in plain text.*\n.*sops --encrypt --in-place/);
  commitSecret(ENCRYPTED);
  await squashAndPush(text);
});

test.each([false, true])(
  "the file's name does not matter; a remote has it: %s",
  async (isKnown) => {
    cover();
    const plain = bench.user.commit("kind: Secret\nstringData:\n  a: canary", "gitops/dä b.yaml");
    if (isKnown) bench.user.git("update-ref", "refs/remotes/origin/main", plain);
    const text = await refusal();
    expect(text).toMatch(/b.yaml:1 has a Secret in plain text\n.*Rename it to dä b.sops.yaml/);
    if (isKnown) return;
    bench.user.git("mv", "gitops/dä b.yaml", "gitops/dä b.sops.yaml");
    commitSecret(ENCRYPTED);
    await squashAndPush(text);
  },
);

test("plain text in the history of a branch is refused until it is squashed", async () => {
  const start = cover();
  bench.user.commit("one");
  const state = await push();
  bench.user.git("checkout", "-b", "side", start);
  const plain = commitSecret("canary");
  commitSecret(ENCRYPTED);
  bench.user.git("merge", "main");
  const text = await refusal(state);
  expect(text).toContain(`in commit ${plain.slice(0, 12)}`);
  expect(text).not.toContain("force push");
  await squashAndPush(text, state);
});

test("a deployed value is pushed again, also to an empty server, but no new one", async () => {
  commitSecret("old");
  const first = await push();
  cover();
  const seeded = commitSecret("old\ntype: Opaque");
  const state = await push(first);
  expect(await push(state, { repository: "platform/empty" })).toMatchObject({ seeded });
  commitSecret("canary");
  expect(await refusal(state)).toContain("nothing is pushed");
});

test("a new cluster only warns of a corrected mistake in the history of a remote", async () => {
  cover();
  bench.user.git("update-ref", "refs/remotes/origin/main", commitSecret("canary"));
  expect(await refusal()).toContain("nothing is pushed");
  commitSecret(ENCRYPTED);
  await push();
  expect(said.join("\n")).toMatch(/warning: in commit .* has a Secret in plain text/);
});

test("a recovery only warns of plain text that the history has", async () => {
  cover();
  commitSecret("canary");
  const context = { ...contextWith(bench.cluster, said), run: { isRecovery: true } };
  await gitSeedResource.converge(context, bench.user.inputs(), undefined, undefined);
  expect(said.join("\n")).toContain("has a Secret in plain text");
});

test("the rules cover the new commits of a submodule", async () => {
  const inner = new UserRepository(join(bench.user.path, "gitops"));
  const pinned = (): object => ({
    submodules: [{ path: "gitops/user", repository: "platform/inner", commit: inner.head() }],
  });
  commitSecret("old", inner);
  bench.user.commit("one");
  const first = await push(undefined, pinned());
  cover();
  const state = await push(first, pinned());
  commitSecret("canary", inner);
  bench.user.commit("two");
  await expect(push(state, pinned())).rejects.toThrow(/git -C \S+gitops\/user reset/);

  // A value that was encrypted meanwhile is new again.
  inner.git("reset", "--hard", "HEAD^");
  commitSecret(ENCRYPTED, inner);
  bench.user.commit("three");
  const encrypted = await push(state, pinned());
  commitSecret("old", inner);
  bench.user.commit("four");
  await expect(push(encrypted, pinned())).rejects.toThrow("nothing is pushed");
});

test.each(["equal", "ahead", "behind"])(
  "a submodule is checked after a push of only its parent by hand: the server is %s",
  async (relation) => {
    const inner = new UserRepository(join(bench.user.path, "gitops"));
    const pinned = (): object => ({
      submodules: [{ path: "gitops/user", repository: "platform/inner", commit: inner.head() }],
    });
    commitSecret(ENCRYPTED, inner);
    cover();
    const state = await push(undefined, pinned());
    commitSecret("canary", inner);
    bench.user.commit("one");
    bench.user.commit("two");
    bench.user.git("push", bench.gitea.pathOf("platform/cluster"), "main");
    if (relation === "ahead") bench.user.git("reset", "--hard", "HEAD^");
    if (relation === "behind") bench.user.commit("three");
    expect(await refusal(state, pinned())).toMatch(/git -C \S+gitops\/user reset/);

    inner.git("push", bench.gitea.pathOf("platform/inner"), "main");
    expect(await push(state, pinned())).toMatchObject({ seeded: bench.user.head() });
  },
);

test("plain text that a remote has can be pushed by hand", async () => {
  cover();
  const state = await push();
  bench.user.git("update-ref", "refs/remotes/origin/main", commitSecret("canary"));
  const seeded = commitSecret(ENCRYPTED);
  expect(await refusal(state)).toMatch(/change the values.*force push.*by hand/);
  bench.user.git("push", bench.gitea.pathOf("platform/cluster"), "main");
  expect(await push(state)).toMatchObject({ seeded });
});

test("an input counts that only an earlier commit gives to a generator", async () => {
  cover();
  bench.user.commit("secretGenerator: [envs: [sops.env]]", "gitops/kustomization.yaml");
  bench.user.commit("A=canary", "gitops/sops.env");
  bench.user.git("rm", "gitops/sops.env");
  bench.user.commit("resources: []", "gitops/kustomization.yaml");
  commitSecret(ENCRYPTED);
  const text = await refusal();
  expect(text).toContain("sops.env:1 has a Secret in plain text");
  await squashAndPush(text);
});
