/** A repository of the playbooks, from its inventory to a cluster that Flux runs. */
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument, stringify } from "yaml";
import { checkout } from "../../../dev/lab/paths";
import * as playbooks from "../../playbookRepository";
import { soakDescribe } from "../../selection";
import { clusterSite, expectMembers, caFingerprint, kubectl, useCluster } from "../cluster";
import { leaveToOthers, starts } from "../clusterTakeover";
import { withGitea } from "../flux";
import { GITEA_CHART, LabGitOps, gitIn, giteaChart, setSecret } from "../gitOpsSite";
import { initFromInventory } from "../inventory";
import {
  STACK,
  awaitBuilt,
  execute,
  expectNoChanges,
  ok,
  on,
  previewText,
  pulumi,
  up,
} from "../lab";
import { leaks } from "../secretSearch";
import { SiteCopy } from "../site";

const { ACCOUNT, HOOK_TOKEN, MAIL_PASSWORD } = playbooks;
const SITE_FILE = "pulumi/stacks/prod.yaml";
const INVENTORY = stringify({
  all: {
    hosts: {
      c1: { ansible_host: "198.18.0.51", microvm_host: "198.18.0.11" },
      w1: { ansible_host: "198.18.0.61", microvm_host: "198.18.0.11" },
      localhost: { ansible_connection: "local" },
    },
    children: {
      initial_controller: { hosts: { c1: null } },
      controllers: { hosts: null },
      workers: { hosts: { w1: null } },
    },
    vars: { ansible_user: "root", cluster_path: `{{ inventory_dir }}/../${playbooks.CLUSTER}` },
  },
});

/** Leaves an empty stack, as `init` creates it, and hosts that have never seen a stack. */
async function forgetHosts(): Promise<void> {
  await ok(pulumi("state", "delete", "--all", "--yes", "--force", STACK));
  for (const host of ["hv1", "hv2"]) await on(host, "rm /var/lib/pulumi-microvm/hosts/*.json");
}

soakDescribe("a repository of the playbooks", () => {
  const site = new SiteCopy();
  let gitOps: LabGitOps;
  let before: string[][];
  const place = (...path: string[]): string => join(gitOps.directory, ...path);
  const git = (...words: string[]): string => gitIn(place("site"), ...words);

  function editSite(key: string, value: unknown): void {
    const document = parseDocument(readFileSync(place("site", SITE_FILE), "utf8"));
    document.set(key, value);
    writeFileSync(place("site", SITE_FILE), document.toString());
  }

  awaitBuilt("flux");
  awaitBuilt("gitea");
  useCluster(site, clusterSite({ controllers: 1, workers: 1 }));
  beforeAll(async () => {
    gitOps = new LabGitOps();
    await leaveToOthers();
    await forgetHosts();
    before = await starts();
    await gitOps.serve(GITEA_CHART);
    await gitOps.makeTree();
    // The lab's Services do not map ports.
    const options = { labTree: gitOps.tree, port: 3000, inventory: INVENTORY };
    await playbooks.writePlaybookRepository(gitOps.directory, options, execute);
  });
  afterAll(async () => {
    await pulumi("config", "rm", "ageKey", STACK);
    await gitOps.close();
  });

  test("init writes a site that takes over the cluster without a restart", async () => {
    const ca = await caFingerprint("c1");
    await initFromInventory(place("site"), "ansible/inventory.yaml");
    // The lab cannot build NixOS.
    editSite("flake", `path:${join(checkout, "dev", "lab", "flake")}`);
    await ok(pulumi("config", "set", "site", place("site", SITE_FILE), STACK));

    const text = await previewText();
    for (const name of ["c1", "w1"]) expect(text).toMatch(new RegExp(`MicroVm +${name} +import`));
    expect(text).not.toMatch(/restart|replace|delete/);
    await up();
    await expectNoChanges();
    expect(await starts()).toEqual(before);
    await expectMembers("c1", { controllers: ["c1"], workers: ["w1"], ca });
  });

  test("Flux runs its tree without an edit, and no secret is shown", async () => {
    editSite("gitops", playbooks.playbookSite("../..", { chart: giteaChart(), node: "w1" }));
    git("commit", "--quiet", "--all", "--message", "Pulumi");
    await setSecret("ageKey", readFileSync(place("operator.agekey"), "utf8"));
    const printed = await ok(pulumi("up", "--yes", "--diff", STACK));
    await expectNoChanges();

    expect(await starts()).toEqual(before);
    expect(git("status", "--porcelain")).toBe("");
    expect(git("diff-tree", "--name-only", "HEAD~", "HEAD")).toBe("pulumi");
    const get = (object: string, path: string): Promise<string> =>
      kubectl("c1", `get ${object} -o 'jsonpath={${path}}'`);
    await kubectl("c1", "-n flux-system wait --for=condition=Ready ks --all --timeout=120s");
    const revision = `main@sha1:${git("rev-parse", "HEAD")}`;
    const applied = await get("-n flux-system kustomizations", "..lastAppliedRevision");
    expect(applied.split(" ")).toEqual([revision, revision, revision]);
    expect(await get("configmap web", ".data.host")).toBe("www.example.org");
    expect(await get("configmaps", "..metadata.name")).not.toContain("draft");
    expect(await get("secret mail", ".data.password")).toBe(btoa(MAIL_PASSWORD));
    const controller = "-n flux-system deployment source-controller";
    expect(await get(controller, ".metadata.labels.patched")).toBe("by-the-tree");
    await withGitea(
      async ({ url, run }) => {
        const hooks = `${url}/api/v1/repos/operator/ops/hooks`;
        const digest = createHash("sha256").update(`${HOOK_TOKEN}giteagit`).digest("hex");
        expect(await run("curl", "--netrc", "--silent", hooks)).toContain(`/hook/${digest}`);
      },
      { namespace: "git", ...ACCOUNT },
    );

    const ageKey = /AGE-SECRET-KEY-\w+/.exec(readFileSync(place("cluster.agekey"), "utf8")) ?? [];
    const secrets = [ACCOUNT.password, HOOK_TOKEN, MAIL_PASSWORD, ...ageKey];
    const all = [...secrets, ...secrets.map((text) => btoa(text))];
    const exported = (...words: string[]) => ok(pulumi("stack", "export", ...words, STACK));
    expect(leaks(`${printed}\n${await exported()}`, all)).toEqual([]);
    expect(await exported("--show-secrets")).toContain(HOOK_TOKEN);
  });
});
