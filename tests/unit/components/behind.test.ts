/** A checkout that is known to be behind removes nothing. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { stringify } from "yaml";
import { errorText } from "../../../src/base/errors";
import { findNewerFluxCommit } from "../../../src/clients/flux/followed";
import {
  ROLL_BACK_VARIABLE,
  findNewerCommit,
  readCheckoutHead,
} from "../../../src/clients/git/behind";
import { parseKubeObject } from "../../../src/clients/kube/objectClient";
import type { ObjectApi } from "../../../src/clients/kube/objectClient";
import { StaleCheckoutGuard } from "../../../components/behind";
import type { SiteGitOps } from "../../../components/gitops/gitOps";
import { withStackMacs } from "../../../components/macs";
import { readSiteInProgram } from "../../../components/project/project";
import { noteResource } from "../../../components/sdk/declared";
import {
  CLUSTER_SECRETS,
  SETTINGS_MAP,
  rootKustomization,
} from "../../../src/gitops/tree/pulumiObjects";
import { KEY } from "../site/cases";

const environment = process.env;
let root: string;
let clock: number;

/** Each command runs a second later than the previous one. */
function git(clone: string, ...args: string[]): string {
  const date = `${++clock} +0000`;
  const env = { ...process.env, GIT_CONFIG_GLOBAL: "/dev/null", GIT_COMMITTER_DATE: date };
  const identity = ["-c", "user.name=A", "-c", "user.email=a@example.org"];
  const options = { cwd: join(root, clone), encoding: "utf8", env, stdio: "pipe" } as const;
  return execFileSync("git", [...identity, ...args], options).trim();
}

const siteIn = (clone: string): string => join(root, clone, "site.yaml");

function commit(clone: string, ...options: string[]): string {
  writeFileSync(join(root, clone, `file${clock}`), "");
  git(clone, "add", "--all");
  git(clone, "commit", "--message=change", ...options);
  return git(clone, "rev-parse", "HEAD");
}

/** What an `up` in this checkout records. */
async function deployed(clone: string): Promise<object> {
  const checkout = await readCheckoutHead(siteIn(clone));
  return { type: "pulumi-microvm:components:Site", outputs: { checkout } };
}

const pushed = (seeded: string): object => ({ type: "microvm:index:GitSeed", outputs: { seeded } });

async function verdict(clone: string, ...state: object[]): Promise<string | undefined> {
  const paths = { siteFile: siteIn(clone), tree: join(root, clone) };
  return (await findNewerCommit(paths, state))?.source;
}

/** `ours` is a clone of `theirs`. */
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "pulumi-microvm-behind-"));
  clock = 1_800_000_000;
  git(".", "init", "--initial-branch=main", "theirs");
  const hv1 = { address: "hv1", ssh: { hostKey: KEY }, nic: "eno1", hostIp: "192.0.2.11/24" };
  const vms = { kept: { hypervisor: "hv1", vcpu: 1, memory: "1GiB", ip: "192.0.2.31" } };
  writeFileSync(siteIn("theirs"), stringify({ flake: "path:/flake", hypervisors: { hv1 }, vms }));
  commit("theirs");
  git(".", "clone", "theirs", "ours");
});
afterEach(() => {
  process.env = environment;
  rmSync(root, { recursive: true });
});

describe("a checkout is behind", () => {
  test("a colleague's up, also with an own commit, until it has merged", async () => {
    commit("theirs");
    const state = await deployed("theirs");
    expect(await verdict("ours", state)).toMatch(/last up/);
    commit("ours");
    expect(await verdict("ours", state)).toMatch(/last up/);
    git("ours", "fetch");
    expect(await verdict("ours", state)).toMatch(/origin\/main/);
    git("ours", "merge", "--no-edit");
    expect(await verdict("ours", state)).toBeUndefined();
  });

  test("the Git server, the upstream branch, or the commit that it has left", async () => {
    const newer = commit("theirs");
    expect(await verdict("ours")).toBeUndefined();
    expect(await verdict("ours", pushed(newer))).toMatch(/Git server/);
    git("ours", "pull");
    git("ours", "reset", "--hard", "HEAD~");
    expect(await verdict("ours")).toMatch(/origin\/main/);
    git("ours", "checkout", "--detach");
    expect(await verdict("ours", await deployed("theirs"))).toMatch(/last up/);
  });

  test("Flux, if the cluster answers", async () => {
    const revision = `main@sha1:${commit("theirs")}`;
    const kustomization = rootKustomization("clusters/prod", false);
    const source = {
      metadata: kustomization.metadata,
      spec: {},
      status: { artifact: { revision } },
    };
    const list = jest.fn((path: string) =>
      Promise.resolve([parseKubeObject(path.endsWith("kustomizations") ? kustomization : source)]),
    );
    const api: ObjectApi = { list, listMetadata: list, get: jest.fn(), patch: jest.fn() };
    const find = () =>
      findNewerFluxCommit(api, { directory: join(root, "ours"), path: "clusters/prod" });
    expect((await find())?.source).toMatch(/Flux/);
    list.mockRejectedValueOnce(new Error("no answer"));
    expect(await find()).toBeUndefined();
    git("ours", "pull");
    expect(await find()).toBeUndefined();
  });
});

describe("a checkout is not behind", () => {
  test("after a squash merge of the deployed branch, in any kind of clone", async () => {
    git("theirs", "checkout", "-b", "feature");
    commit("theirs");
    const state = await deployed("theirs");
    commit("theirs");
    git("theirs", "checkout", "main");
    git("theirs", "merge", "--squash", "feature");
    const squash = commit("theirs");
    git("theirs", "branch", "-D", "feature");
    commit("theirs");
    git("ours", "pull");
    git(".", "clone", "--depth=1", `file://${join(root, "theirs")}`, "shallow");
    git("shallow", "checkout", "--detach");
    for (const clone of ["theirs", "ours", "shallow"]) {
      expect(await verdict(clone, state, pushed(squash))).toBeUndefined();
    }
  });

  test("after it has rewritten a commit that was pushed and deployed", async () => {
    commit("theirs");
    git("ours", "pull");
    const state = await deployed("ours");
    commit("ours", "--amend");
    expect(await verdict("ours", state)).toBeUndefined();
  });

  test("if Git does not track the site file", async () => {
    commit("theirs");
    git("ours", "fetch");
    const state = await deployed("theirs");
    for (const siteFile of [join(root, "ours", "other.yaml"), join(root, "site.yaml")]) {
      expect(await findNewerCommit({ siteFile, tree: undefined }, [state])).toBeUndefined();
    }
  });
});

describe("the program", () => {
  const urn = (type: string, name: string): string => `urn:pulumi:prod::site::${type}::${name}`;
  const resource = (type: string, name: string): Record<string, object> => ({
    [urn(`microvm:index:${type}`, name)]: { type: `microvm:index:${type}`, outputs: {} },
  });
  const object = (outputs: { kind: string }, more = {}, parent = "GitOps") => ({
    [urn(`pulumi-microvm:components:${parent}$kubernetes:x:X`, outputs.kind)]: {
      type: "kubernetes:x:X",
      outputs: { ...outputs, ...more },
    },
  });

  /** The site has the VM `kept`, which was called `former`. */
  async function refusal(state: Record<string, object>, gitOps?: SiteGitOps): Promise<string> {
    const outputs = {
      ...state,
      [urn("pulumi-microvm:components:Site", "prod")]: await deployed("theirs"),
    };
    const mocks = { newResource: jest.fn(), call: () => ({ outputs }) };
    await pulumi.runtime.setMocks(mocks, "site", "prod");
    const guard = new StaleCheckoutGuard(
      await withStackMacs(readSiteInProgram({ file: siteIn("ours") })),
      gitOps,
    );
    noteResource("microvm:index:MicroVm", "kept", { aliases: [{ name: "former" }] });
    return guard.locally.then(() => "accepted", errorText);
  }

  test("refuses a removal until the user pulls, or names the newest deployed commit", async () => {
    commit("theirs");
    const state = { ...resource("MicroVm", "web"), ...resource("Volume", "web-var") };
    const text = await refusal({ ...state, ...resource("MicroVm", "kept") });
    expect(text).toMatch(/is behind: .* may not remove: VM web, volume web-var\n/);
    expect(await refusal(resource("MicroVm", "former"))).toBe("accepted");

    const word = new RegExp(`${ROLL_BACK_VARIABLE}=(\\w+)`).exec(text)?.[1];
    process.env = { ...environment, [ROLL_BACK_VARIABLE]: word };
    expect(await refusal(state)).toBe("accepted");
    commit("theirs");
    expect(await refusal(state)).toContain("is behind");
    git("ours", "pull");
    expect(await refusal(state)).toBe("accepted");
  });

  test("counts the variables and the path of Flux as removals", async () => {
    const newer = commit("theirs");
    const ofRepository = { commit: newer, content: newer, faults: [], directory: root };
    const tree = { ...ofRepository, path: "old", branch: "main", repository: "a/b" };
    const gitOps = { seeds: [], tree, settings: { REGION: "b" }, secrets: {} };
    const state = {
      ...object(SETTINGS_MAP, { data: { REGION: "a", FILES_IP: "192.0.2.9" } }),
      ...object(CLUSTER_SECRETS, { data: { TOKEN: "eA==" } }),
      ...object(rootKustomization("new", false)),
      ...object(rootKustomization("of-the-user", false), {}, "Site"),
    };
    expect(await refusal(state, gitOps)).toContain(
      "remove: setting FILES_IP, Flux's objects in ./new, entries of clusterSecrets\n",
    );
  });
});
