/** GitSeed against the real Gitea. dev/lab/contract/gitea compares the stand-in with it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GiteaProgram } from "../../dev/lab/gitea/program";
import { addOnDirectory, ensureAddOn } from "../../dev/lab/kubernetes/ensure";
import { gitSeedResource } from "../../src/provider/resources/gitSeed";
import type { Inputs, State } from "../../src/contract/resources/gitSeed";
import {
  ClusterStandIn,
  PASSWORD,
  USER,
  UserRepository,
  contextWith,
} from "../unit/clients/git/gitServers";
import { soakTest } from "../selection";

const built = addOnDirectory("gitea");
/** The build has a low priority, and waits for the lab's other builds. */
const BUILD_TIMEOUT_MS = 7_200_000;

describe("the real Gitea", () => {
  let directory: string;
  let gitea: GiteaProgram;
  let cluster: ClusterStandIn;
  let user: UserRepository;
  let said: string[];

  beforeAll(() => ensureAddOn("gitea"), BUILD_TIMEOUT_MS);
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-gitea-"));
    const place = { directory: join(directory, "gitea"), process: () => undefined };
    gitea = await GiteaProgram.prepare(join(built, "gitea"), place);
    expect(await gitea.attempt("migrate")).toMatchObject({ code: 0 });
    const account = { user: USER, password: PASSWORD };
    expect(await gitea.createAdministrator(account)).toMatchObject({ code: 0 });
    await gitea.start();
    cluster = new ClusterStandIn(gitea.port);
    user = new UserRepository(directory);
  });
  afterAll(async () => {
    await gitea.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  beforeEach(() => (said = []));

  const context = () => contextWith(cluster, said);
  const observe = (wanted: Inputs, recorded?: State) =>
    gitSeedResource.observe(context(), wanted, recorded);
  const converge = async (wanted: Inputs, recorded?: State): Promise<State> => {
    const observed = await observe(wanted, recorded);
    await gitSeedResource.refuse?.(context(), wanted, observed, recorded, undefined);
    return gitSeedResource.converge(context(), wanted, observed, recorded);
  };
  const api = async (method: string, path: string, body: object): Promise<unknown> => {
    const credentials = Buffer.from(`${USER}:${PASSWORD}`).toString("base64");
    const response = await fetch(`${gitea.url}/api/v1/${path}`, {
      method,
      headers: { Authorization: `Basic ${credentials}`, "Content-Type": "application/json" },
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
    return response.json();
  };
  const content = (text: string) => ({
    branch: "main",
    content: Buffer.from(text).toString("base64"),
    message: text,
  });

  test("makes organization and repository, pushes, and has nothing to do", async () => {
    const commit = user.commit("one");
    const wanted = user.inputs();
    expect(await observe(wanted)).toEqual({ status: "absent", seeded: "" });
    const state = await converge(wanted);
    expect(state).toEqual({ status: "seeded", seeded: commit });
    expect(await observe(wanted, state)).toEqual(state);
    expect(await converge(user.inputs({ repository: `${USER}/own` }))).toMatchObject({
      status: "seeded",
    });
  });

  soakTest("pushes nothing to a repository whose owner is somebody else", async () => {
    user.commit("more");
    const account = { password: PASSWORD, must_change_password: false };
    for (const name of ["mallory", "taken"]) {
      await api("POST", "admin/users", {
        ...account,
        username: name,
        email: `${name}@example.org`,
      });
    }
    await api("POST", "admin/users/taken/repos", { name: "cluster" });
    await api("POST", "admin/users/mallory/orgs", { username: "theirs" });
    for (const repository of ["taken/cluster", "theirs/cluster"]) {
      await expect(converge(user.inputs({ repository }))).rejects.toThrow(
        /is not an organization that gitops owns; nothing was pushed/,
      );
    }
  });

  test("a push in Gitea itself is not drift, and what has diverged is refused", async () => {
    const wanted = user.inputs();
    const state = await converge(wanted);
    await api("POST", "repos/platform/cluster/contents/theirs.yaml", content("theirs"));
    expect(await observe(wanted, state)).toEqual(state);
    user.commit("ours");
    await expect(converge(user.inputs(), state)).rejects.toThrow(/have diverged; nothing was/);
  });

  soakTest("a branch that is replaced by another history is drift", async () => {
    const wanted = user.inputs({ repository: `${USER}/replaced` });
    const state = await converge(wanted);
    const other = user.git("commit-tree", "-m", "another history", "HEAD^{tree}");
    const remote = `${gitea.url}/${USER}/replaced.git`.replace(
      "//",
      `//${USER}:${encodeURIComponent(PASSWORD)}@`,
    );
    user.git("push", "--force", remote, `${other}:refs/heads/main`);
    expect(await observe(wanted, state)).toMatchObject({ status: "differs" });
  });

  soakTest("a changed password is changed by the API", async () => {
    const before = user.inputs({ repository: `${USER}/own` });
    const wanted = { ...before, password: `${PASSWORD}-2` };
    const state = await converge(before);
    await gitSeedResource.converge(context(), wanted, state, state, before);
    expect(await observe(wanted, state)).toMatchObject({ status: "seeded" });
    await gitSeedResource.converge(context(), before, state, state, wanted);
    expect(await observe(before, state)).toMatchObject({ status: "seeded" });
  });

  soakTest("a wrong password and a protected branch are one clear error", async () => {
    const repository = `${USER}/guarded`;
    const state = await converge(user.inputs({ repository }));
    await expect(observe(user.inputs({ repository, password: "wrong" }), state)).rejects.toThrow(
      /rejects the password of gitops/,
    );
    const rule = { rule_name: "main", enable_push: false };
    await api("POST", `repos/${repository}/branch_protections`, rule);
    user.commit("more");
    await expect(converge(user.inputs({ repository }), state)).rejects.toThrow(/it is protected/);
  });
});
