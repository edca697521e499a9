/**
 * What Flux would delete: GitSeed lets it follow no branch that lacks the commit that it runs, and
 * pushes no commit that lacks Flux itself.
 */
import { gitSeedResource } from "../../../../../src/provider/resources/gitSeed";
import type { Inputs, State } from "../../../../../src/contract/resources/gitSeed";
import { documented } from "../../../../troubleshooting";
import { contextWith, startBench } from "../../../clients/git/gitServers";
import type { Bench } from "../../../clients/git/gitServers";

let bench: Bench;
let said: string[];
beforeEach(async () => {
  bench = await startBench();
  said = [];
});
afterEach(() => bench.close());

const context = () => contextWith(bench.cluster, said);
const converge = (wanted: Inputs, state?: State): Promise<State> =>
  gitSeedResource.converge(context(), wanted, state, state);
const explained = (inputs: Inputs, observed?: State) =>
  gitSeedResource.explain?.(context(), { isNew: false, inputs, observed, before: undefined });

test("a lost branch gets no older commit than Flux has applied, unless by hand", async () => {
  const commit = bench.user.commit("one");
  const wanted = bench.user.inputs();
  const state = await converge(wanted);
  const theirs = bench.pushByOthers("theirs");
  bench.cluster.applied = theirs;
  bench.gitea.lose();
  const seen = await gitSeedResource.observe(context(), wanted, state);
  expect(await explained(wanted, seen)).toBe("platform/cluster: nothing is pushed");
  expect(said.join("\n")).toContain("warning: the up will fail: platform/cluster: Flux runs");
  const failure = await converge(wanted, state).catch(String);
  expect(failure).toMatch(documented("missing commit"));
  expect(failure).toContain(`Flux runs the commit ${theirs} of platform/cluster, which is not in`);
  expect(failure).toMatch(/Fetch the commit from .* another clone, merge it with a merge commit/);
  expect(failure).toContain("push your branch by hand");
  // The repository exists, so that people can push to it. Flux fetches that.
  push("HEAD", "main");
  bench.cluster.applied = commit;
  expect(await converge(wanted, state)).toMatchObject({ seeded: commit });

  bench.gitea.lose();
  expect(await converge(wanted, state)).toMatchObject({ seeded: commit });
});

/** Flux runs what somebody has pushed to platform/cluster. The site's clone is older. */
async function pushedOn(): Promise<{ commit: string; theirs: string; state: State }> {
  const commit = bench.user.commit("one");
  const state = await converge(bench.user.inputs());
  const theirs = bench.pushByOthers("theirs");
  bench.cluster.applied = theirs;
  return { commit, theirs, state };
}

function push(revision: string, branch: string): void {
  const path = bench.gitea.pathOf("platform/cluster");
  bench.user.git("push", "--quiet", path, `${revision}:refs/heads/${branch}`);
}

async function expectRefused(wanted: Inputs, state: State, theirs: string): Promise<void> {
  const expected = new RegExp(`Flux runs the commit ${theirs} of platform/cluster, .*delete`);
  await expect(converge(wanted, state)).rejects.toThrow(expected);
}

test("a new repository is refused", async () => {
  const { theirs, state } = await pushedOn();
  const wanted = bench.user.inputs({ repository: "platform/site" });
  await expectRefused(wanted, state, theirs);
  expect(() =>
    bench.user.git("ls-remote", "--exit-code", bench.gitea.pathOf("platform/site")),
  ).toThrow();
});

test("a branch that lacks the commit of Flux is refused", async () => {
  const { commit, theirs, state } = await pushedOn();
  const wanted = bench.user.inputs({ branch: "old" });
  push(commit, "old");
  await expectRefused(wanted, state, theirs);
  await expect(explained(wanted, state)).rejects.toThrow(/Flux would delete/);
  const newer = bench.user.commit("two");
  await expectRefused(bench.user.inputs({ branch: "old" }), state, theirs);
  const path = bench.gitea.pathOf("platform/cluster");
  expect(bench.user.git("--git-dir", path, "rev-parse", "old")).toBe(commit);
  push(newer, "old");
  await expectRefused(wanted, state, theirs);
});

test("a branch that contains it is followed, also if the site's clone is older", async () => {
  const { commit, theirs, state } = await pushedOn();
  const path = bench.gitea.pathOf("platform/cluster");
  bench.user.git("--git-dir", path, "update-ref", "refs/heads/new", theirs);
  const wanted = bench.user.inputs({ branch: "new" });
  expect(await converge(wanted, state)).toEqual({ status: "seeded", seeded: commit });
});

test("it is refused with another source in the cluster, and with a deleted one", async () => {
  const { theirs, state } = await pushedOn();
  const wanted = bench.user.inputs({ repository: "platform/site" });
  bench.cluster.source = "http://git-http.git.svc:3000/platform/cluster";
  await expectRefused(wanted, state, theirs);
  bench.cluster.source = undefined;
  await expect(converge(wanted, state)).rejects.toThrow(`Flux runs the commit ${theirs}, which`);
});

test("a repository outside of the cluster matters only if the branch was lost", async () => {
  const { state } = await pushedOn();
  const elsewhere = "1".repeat(40);
  bench.cluster.applied = elsewhere;
  bench.cluster.source = "https://git.example.org/platform/cluster.git";
  const wanted = bench.user.inputs();
  expect(await converge(wanted, state)).toMatchObject({ status: "seeded" });
  bench.gitea.lose();
  await expectRefused(wanted, state, elsewhere);
});

test("what somebody's own Flux reads elsewhere does not matter", async () => {
  const { commit, state } = await pushedOn();
  const wanted = bench.user.inputs({ repository: "platform/site" });
  bench.cluster.source = "https://git.example.org/platform/cluster.git";
  expect(await converge(wanted, state)).toMatchObject({ seeded: commit });
  bench.cluster.source = undefined;
  bench.cluster.sourceKind = "OCIRepository";
  expect(await converge(wanted, state)).toMatchObject({ seeded: commit });
});

describe("a commit in which the root Kustomization lacks an object of Flux", () => {
  const PATH = "/apis/apps/v1/namespaces/flux-system/deployments/kustomize-controller";
  const GROUP = "kustomize.toolkit.fluxcd.io";
  const labels = { [`${GROUP}/name`]: "flux-system", [`${GROUP}/namespace`]: "flux-system" };

  /** `metadata`: of the object in the cluster. */
  async function committed(metadata: object): Promise<{ wanted: Inputs; state: State }> {
    bench.cluster.applied = bench.user.commit("one");
    const state = await converge(bench.user.inputs());
    const object = { kind: "Deployment", metadata: { name: "kustomize-controller", ...metadata } };
    bench.cluster.others.set(PATH, object);
    bench.user.commit("two");
    return { wanted: bench.user.inputs({ notApplied: [PATH] }), state };
  }

  test("is refused if Flux would delete the object", async () => {
    const { wanted, state } = await committed({ labels });
    const refused = /does not apply the Deployment kustomize-controller any more/;
    await expect(explained(wanted, state)).rejects.toThrow(refused);
    await expect(converge(wanted, state)).rejects.toThrow(refused);
    const path = bench.gitea.pathOf("platform/cluster");
    expect(bench.user.git("--git-dir", path, "rev-parse", "main")).toBe(state.seeded);
  });

  test("is refused before Pulumi takes over a Flux that reads elsewhere", async () => {
    const { wanted, state } = await committed({ labels });
    bench.cluster.source = "https://git.example.org/platform/flux.git";
    const takingOver = { ...wanted, managesFlux: true };
    await expect(converge(takingOver, state)).rejects.toThrow(/Flux would delete this object/);
    expect(await converge(wanted, state)).toMatchObject({ seeded: wanted.commit });
  });

  test.each<[string, object]>([
    ["Pulumi applies the object", {}],
    ["another Kustomization applies it", { labels: { ...labels, [`${GROUP}/name`]: "flux" } }],
    ["an annotation keeps it", { labels, annotations: { [`${GROUP}/prune`]: "Disabled" } }],
    ["Flux does not reconcile it", { labels, annotations: { [`${GROUP}/reconcile`]: "disabled" } }],
  ])("is pushed if %s", async (_, metadata) => {
    const { wanted, state } = await committed(metadata);
    expect(await converge(wanted, state)).toMatchObject({ seeded: wanted.commit });
  });
});
