/**
 * `up` for a commit with a new namespace. The tree and Git are real. The stand-in for Pulumi sends
 * what the program finds in that tree. The drill has the real program.
 */
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { withoutCommandMarks } from "../../../../../contract/commands";
import { NOTICES_FILE_ENV } from "../../../../../contract/notices";
import { findBackupMismatches } from "../../../../../gitops/backups/coverage";
import { listedNamespaces } from "../../../../../operations/setup/backups/list";
import { kubeYamlDocument } from "../../../../../operations/setup/backups/manifests";
import { readTreeOffline } from "../../../../../operations/stack/tree";
import { loadStackSite } from "../../../../../site/stack";
import { place, run, ups } from "../../../cli/standIns";
import { S3, addApp, git, read, siteFile, useTreeWithApp } from "./treeWithApp";

useTreeWithApp();
beforeEach(() => {
  delete process.env["GITHUB_SHA"];
});

const LIST = "case/tree/prod/claim-backups.yaml";
const APPS = "case/tree/prod/apps.yaml";
const NEW_PVC = "create PersistentVolumeClaim wiki/data";

const cli = (...words: string[]) => run("-s", "prod", ...words);
const add = (...words: string[]) => cli("pvc", "add-backups", ...words);
const listed = () => listedNamespaces(read(LIST));
const lastSubject = () => git("log", "-1", "--format=%s").trim();

/** Commits the tree. Each preview of that commit finds these changes, and sends the mismatches. */
async function commitWithPlan(planned: string[], { isDraft = false, held = "" } = {}) {
  git("commit", "--quiet", "--all", "--allow-empty", "--message=mine");
  const { model } = loadStackSite({ file: siteFile(), stack: "prod" });
  const flags = { directory: place(""), stack: "prod" };
  const { read: tree, seeds } = await readTreeOffline(model.gitOps, model, flags);
  const changes = planned.map((line) => {
    const [action, object] = line.split(/ (.*)/);
    return { action, object, details: [] };
  });
  const plan = { kustomizations: [{ name: "apps", held, changes }] };
  const found = await findBackupMismatches({ tree, seeds, plan, isDraft });
  const notices = found.map((one) => JSON.stringify({ kind: "backupMismatch", urn: "", ...one }));
  writeFileSync(place("notices"), withoutCommandMarks(notices.join("\n")));
  writeFileSync(
    place("before"),
    `[ $1 != preview ] || [ "$(git -C '${place("case")}' log -1 --format=%s)" != mine ] ||
      cat '${place("notices")}' >>"$${NOTICES_FILE_ENV}"`,
  );
  return found.map(({ text }) => withoutCommandMarks(text)).join("\n");
}

function addChart(targetNamespace: string, annotations = {}) {
  const release = {
    apiVersion: "helm.toolkit.fluxcd.io/v2",
    kind: "HelmRelease",
    metadata: { name: targetNamespace, namespace: "flux-system", annotations },
    spec: { targetNamespace },
  };
  appendFileSync(place(APPS), kubeYamlDocument(release));
}

test("up commits the backups of a PVC and of a chart, but not of an excluded one", async () => {
  await add(S3);
  addApp("wiki");
  addChart("photos");
  addChart("proxy", { "k8up.io/backup": "false" });
  await commitWithPlan([]);
  process.env["BACKUP_PING_URL"] = "https://monitor.example.org/of-another-site";
  const { out } = await cli("up", "--yes");
  expect(listed()).toEqual(["shop", "photos", "wiki"]);
  expect(lastSubject()).toBe("Back up the PVCs in photos and wiki");
  expect(git("show", "--stat")).not.toContain("ping");
  expect(out).toContain("Push the new commit");
  expect(out).not.toContain("no backups");
  expect(ups()).toHaveLength(1);
  expect(await commitWithPlan([])).toBe("");
});

test.each([
  ["nobody agrees", [], () => undefined, "is undone"],
  ["it runs in CI", ["--yes"], () => (process.env["CI"] = "true"), "backup setup -n wiki"],
  ["Git refuses", ["--yes"], () => git("config", "user.name", ""), "backup setup -n wiki"],
])("up leaves the repository as it was if %s", async (_, options, prepare, says) => {
  await add(S3);
  addApp("wiki");
  await commitWithPlan([NEW_PVC]);
  prepare();
  expect((await cli("up", ...options)).out).toContain(says);
  expect([lastSubject(), git("status", "--porcelain")]).toEqual(["mine", ""]);
  expect(ups()).toHaveLength(options.length);
});

test("a pull request gets the command that only commits", async () => {
  await add(S3);
  addApp("wiki");
  expect(await commitWithPlan([NEW_PVC], { isDraft: true })).toMatch(/pvc add-backups -n wiki$/);
  await add("-n", "wiki");
  expect(await commitWithPlan([NEW_PVC])).toBe("");
  expect(read(LIST)).toContain("pulumi-microvm/namespaces: all");
});

test("an owner who has chosen namespaces keeps them, and is told once", async () => {
  await add(S3, "-n", "shop");
  addApp("wiki");
  await commitWithPlan([NEW_PVC]);
  expect((await cli("up", "--yes")).out).toMatch(/you have chosen.*\n.*backup setup -n wiki/);
  await add();
  expect(listed()).toEqual(["shop"]);
  expect(await commitWithPlan([])).toBe("");
});

test("the list of an earlier release grows only after a setup without names", async () => {
  await add(S3);
  writeFileSync(place(LIST), read(LIST).replace(/ +annotations:\n.*namespaces: all\n/, ""));
  addApp("wiki");
  expect(await commitWithPlan([NEW_PVC])).toMatch(/earlier release[^]* backup setup$/);
  await cli("up", "--yes");
  expect(listed()).toEqual(["shop"]);
  await add();
  expect(listed()).toEqual(["shop", "wiki"]);
  expect(read(LIST)).toContain("pulumi-microvm/namespaces: all");
});

test("naming a namespace of such a list records the owner's choice", async () => {
  await add(S3);
  writeFileSync(place(LIST), read(LIST).replace(/ +annotations:\n.*namespaces: all\n/, ""));
  addApp("wiki");
  await add("-n", "shop");
  await add();
  expect(listed()).toEqual(["shop"]);
});

test("a namespace may equal a secret, but one that comes from a secret is not named", async () => {
  await add(S3);
  const clusterSecrets = { objectValue: { USER: "nextcloud", PLACE: "hidden" } };
  const config = { ...JSON.parse(read("config")), "site:clusterSecrets": clusterSecrets };
  writeFileSync(place("config"), JSON.stringify(config));
  addApp("nextcloud", { user: "${USER}" });
  addChart("${PLACE}");
  addChart("no name");
  mkdirSync(place("case/tree/apps"));
  writeFileSync(place("case/tree/apps/all.yaml"), read(APPS));
  const apps = {
    apiVersion: "kustomize.toolkit.fluxcd.io/v1",
    kind: "Kustomization",
    metadata: { name: "apps", namespace: "flux-system" },
    spec: {
      path: "./tree/apps",
      sourceRef: { kind: "GitRepository", name: "flux-system" },
      postBuild: { substituteFrom: [{ kind: "Secret", name: "cluster-secrets" }] },
    },
  };
  writeFileSync(place(APPS), kubeYamlDocument(apps));
  git("add", ".");
  expect(await commitWithPlan([])).toMatch(/^PVCs in nextcloud get/);
});

test("a restricted namespace gets no keys until its label allows backups", async () => {
  await add(S3);
  addApp("wiki", { "pod-security.kubernetes.io/enforce": "restricted" });
  await commitWithPlan([NEW_PVC]);
  expect((await cli("up", "--yes")).out).toMatch(/wiki get no backups.*root.*\n.*to baseline/);
  expect(listed()).toEqual(["shop"]);
  writeFileSync(place(APPS), read(APPS).replace("restricted", "baseline"));
  await add("-n", "wiki");
  expect(await commitWithPlan([NEW_PVC])).toBe("");
});

test("backups end only if Flux deletes their namespace now", async () => {
  const withoutWiki = read(APPS);
  addApp("wiki");
  await add(S3);
  writeFileSync(place(APPS), withoutWiki);
  expect(await commitWithPlan(["abandon Namespace wiki"])).toBe("");
  expect(await commitWithPlan(["delete Namespace wiki"], { held: "suspended" })).toBe("");
  await commitWithPlan(["delete Namespace wiki"]);
  // The program refuses to delete a namespace that the tree still uses.
  writeFileSync(place("before"), read("before").replace(/cat .*/, "{ $&; exit 1; }"));
  await cli("up", "--yes");
  expect(lastSubject()).toBe("End the backups of wiki");
  expect(listed()).toEqual(["shop"]);
  expect(read("case/tree/claim-backups/prod/check/generated.yaml")).not.toContain("wiki");
});

test("a site without backups gets no warning", async () => {
  expect(await commitWithPlan(["create PersistentVolumeClaim shop/data"])).toBe("");
});
