/** What `gitops.flux.bootstrap` and submodules refuse. tests/kube/playbooks.test.ts runs them. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import { loadBalancerSettings } from "../../../src/contract/loadBalancer";
import { readFluxBootstrap } from "../../../src/gitops/bootstrap/bootstrap";
import { withGiteaValues } from "../../../src/gitops/bootstrap/gitServer";
import { mapSubmoduleToGitea, readSubmodules } from "../../../src/gitops/submodules";
import { PROGRAMS } from "../../../src/gitops/tree/commands";
import { helmMerge } from "../../../src/gitops/tree/json";
import type { JsonMap } from "../../../src/gitops/tree/json";
import type { GitOpsModel } from "../../../src/site/gitops/model";

let directory: string;
beforeEach(() => (directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-bootstrap-"))));
afterEach(() => rmSync(directory, { recursive: true }));

const metadata = { name: "ops", namespace: "flux-system" };
const SOURCE = {
  ...{ apiVersion: "source.toolkit.fluxcd.io/v1", kind: "GitRepository", metadata },
  spec: { url: "http://gitea-http.git.svc.cluster.local/a/ops.git", ref: { branch: "main" } },
};
const ROOT = {
  ...{ apiVersion: "kustomize.toolkit.fluxcd.io/v1", kind: "Kustomization", metadata },
  spec: { path: "./prod", sourceRef: { kind: "GitRepository", name: "ops" } },
};
const SETTINGS = {
  ...{ apiVersion: "v1", kind: "ConfigMap", data: { name: "prod" } },
  metadata: { ...metadata, name: "cluster-settings" },
};
const USUAL_NAME = { metadata: { name: "flux-system" } };
const source = (spec: JsonMap): JsonMap[] => [helmMerge(SOURCE, { spec }), ROOT];
const root = (spec: JsonMap): JsonMap[] => [SOURCE, helmMerge(ROOT, { spec })];
const login = (stringData: JsonMap): JsonMap => {
  return { apiVersion: "v1", kind: "Secret", metadata, stringData };
};
const PRIVATE = source({ secretRef: { name: "ops" } });

function siteOf(settings = {}): GitOpsModel {
  const chart = { repository: "https://charts.example.org", name: "gitea", version: "1.0.0" };
  const releases = [{ chart, namespace: "git", releaseName: "gitea", values: {} }];
  return {
    ...{ tree: { directory, path: "prod" }, branch: "main", settings },
    repository: { owner: "a", name: "ops" },
    flux: { manifests: "flux.yaml", bootstrap: ["start.yaml"] },
    seeds: [{ name: "gitea", helmReleases: [], releases, timeoutSeconds: 60 }],
  };
}

function read(objects: readonly object[], site = siteOf()) {
  writeFileSync(join(directory, "start.yaml"), objects.map((one) => stringify(one)).join("---\n"));
  return readFluxBootstrap(site, { directory, path: "prod" }, {}, PROGRAMS);
}

test("the root Kustomization is found by its path, and Gitea gets the URL's port", async () => {
  const sync = (await read([...root({ path: "./${name}" }), SETTINGS]))?.sync;
  expect(sync?.root.object).toEqual(ROOT);
  expect(withGiteaValues(siteOf(), sync?.source).seeds[0]?.releases[0]?.values).toMatchObject({
    service: { http: { port: 80, clusterIP: "" } },
    gitea: { config: { server: { HTTP_PORT: 3000 } } },
  });
});

test("Gitea 1 may call the Receiver by its name, and Gitea 28 by its address", () => {
  const [gitea] = withGiteaValues(siteOf(), undefined, "10.100.0.0/16").seeds;
  const list = "external,webhook-receiver.flux-system.svc.cluster.local,10.100.0.0/16:80";
  expect(gitea?.releases[0]?.values).toMatchObject({
    gitea: { config: { webhook: { ALLOWED_HOST_LIST: list } } },
  });
});

test("templates of kluctl in the path and the URL are filled from the site", async () => {
  const url = "http://gitea-http.git.svc.cluster.local/a/{{ args.name }}.git";
  const path = "./{{ args.path }}";
  const sync = (
    await read([helmMerge(SOURCE, { spec: { url } }), helmMerge(ROOT, { spec: { path } })])
  )?.sync;
  expect([sync?.source.object, sync?.root.object]).toEqual([SOURCE, ROOT]);
});

test.each<[string, object[], RegExp]>([
  [
    "another server",
    source({ url: "ssh://git@example.org/a/ops" }),
    /start.yaml:7 .* write url: http:\/\/gitea-http.git.svc.cluster.local:3000\/a\/ops.git/,
  ],
  ["another repository", source({ url: "http://gitea-http.git/b/c" }), /repository to b\/c/],
  ["another branch", source({ ref: { branch: "next" } }), /set gitops.branch to next/],
  ["a tag", source({ ref: { tag: "v1" } }), /would not follow a branch/],
  ["another path", root({ path: "./test" }), /applies test, but gitops.path is prod/],
  ["a suspension", root({ suspend: true }), /Kustomization flux-system\/ops: it is suspended/],
  ["no source", [ROOT], /does not have its GitRepository flux-system\/ops/],
  [
    "the GitRepository flux-system alone",
    [helmMerge(SOURCE, USUAL_NAME)],
    /GitRepository flux-system\/flux-system: .* not have the root Kustomization/,
  ],
  [
    "a root Kustomization that reads no Git",
    [helmMerge(ROOT, { ...USUAL_NAME, spec: { sourceRef: { kind: "OCIRepository" } } })],
    /Kustomization flux-system\/flux-system: .* write kind: GitRepository/,
  ],
  ["no key", root({ decryption: { secretRef: { name: "key" } } }), /the Secret flux-system\/key/],
  [
    "no variables",
    root({ postBuild: { substituteFrom: [{ kind: "Secret", name: "vars" }] } }),
    /cannot start without the Secret flux-system\/vars/,
  ],
  ["an SSH key", [...PRIVATE, login({ identity: "x" })], /ops: it has only an SSH key/],
  ["an SSH key for Pulumi's source", [helmMerge(login({ identity: "x" }), USUAL_NAME)], /SSH key/],
  ["a GitHub App", [...PRIVATE, login({ githubAppID: "1" })], /no username and password/],
  ["a token of GitHub", [...PRIVATE, login({ username: "git", password: "ghp_x" })], /a token of/],
  ["a cloud's login", source({ provider: "azure" }), /remove spec.provider/],
  ["an object twice", [SOURCE, SOURCE, ROOT], /start.yaml has it too/],
  ["another document", [ROOT, { resources: [] }], /document 2 is not a Kubernetes object/],
])("a bootstrap with %s is refused", async (_, objects, says) => {
  await expect(read(objects)).rejects.toThrow(says);
});

test.each([[[]], [[login({ username: "gitops", password: "x", identity: "x" })]]])(
  "a private repository is read with the login of Pulumi, or with a password: %#",
  async (more) => expect((await read([...PRIVATE, ...more]))?.sync?.source.name).toBe("ops"),
);

test("an age key without a root Kustomization keeps the name of its Secret", async () => {
  const key = { apiVersion: "v1", kind: "Secret", metadata, stringData: { "a.agekey": "key" } };
  expect(await read([key])).toMatchObject({ ageKey: "key", ageSecret: "ops" });
});

test("settings of the site are not lost in silence", async () => {
  const site = siteOf({ CLUSTER_NAME: "prod", REGION: "north" });
  await expect(read([SETTINGS], site)).rejects.toThrow("move REGION from the site");
});

test("the settings of a range cannot be moved, so they do not refuse own settings", async () => {
  const site = siteOf(loadBalancerSettings({ range: ["192.0.2.200"], addresses: {} }));
  await expect(read([SETTINGS], site)).resolves.toBeDefined();
  const written = siteOf({ SERVICE_TYPE: "NodePort" });
  await expect(read([SETTINGS], written)).rejects.toThrow("move SERVICE_TYPE from the site");
});

const READING = { repository: "a/ops", service: "gitea-http.git", hasLogin: false };

test.each([
  ["../lib.git", "a/lib", undefined],
  ["../../b/lib", "b/lib", undefined],
  ["http://gitea-http.git.svc.cluster.local:3000/b/lib.git", "b/lib", undefined],
  ["https://example.org/b/lib.git/", "a/lib", "warning"],
  ["./lib", "a/lib", "fault"],
  ["git@example.org:lib.git", "a/lib", "fault"],
  ["/srv/lib", "a/lib", "fault"],
])("the submodule %s belongs to %s", (url, repository, remark) => {
  const place = mapSubmoduleToGitea(url, "a/ops", READING);
  expect([place.repository, Object.keys(place)[1]]).toEqual([repository, remark]);
});

test("a submodule that is not checked out cannot be pushed", async () => {
  const git = (...words: string[]): string =>
    execFileSync("git", ["-C", directory, ...words], { encoding: "utf8" }).trim();
  git("init", "--quiet");
  mkdirSync(join(directory, "lib"));
  writeFileSync(join(directory, ".gitmodules"), '[submodule "x.y"]\npath = lib\nurl = ../lib\n');
  git("add", ".gitmodules");
  git("update-index", "--add", "--cacheinfo", `160000,${"a".repeat(40)},lib`);
  expect((await readSubmodules(directory, git("write-tree"), READING)).faults).toEqual([
    "the submodule lib is not checked out: git submodule update --init --recursive",
  ]);
});
