/** Objects and releases that both the GitOps tree and Pulumi would make. */
import type { AddOnName } from "../../../src/contract/gitops";
import { RELEASE, REPOSITORY, reading } from "./releaseTree";
import type { Files, Wanted } from "./releaseTree";
import { removeTrees, siteTree } from "./simpleTree";

afterAll(removeTrees);

const FLUX = { flux: { manifests: "gotk-components.yaml" } };

/** A seed that the site states by itself. */
const stated = (name: AddOnName, namespace: string): Wanted => {
  const chart = { repository: "https://charts.example.com", name, version: "12.4.0" };
  const release = { chart, namespace, releaseName: name, values: {} };
  return { name, helmReleases: [], releases: [release] };
};
const GITEA = stated("gitea", "gitea");

const refused = async (files: Files, wanted: Wanted, more = {}): Promise<string[]> => {
  const error: unknown = await reading(files, wanted, new Map(), more).catch((one: unknown) => one);
  if (!(error instanceof Error)) return [];
  const lines = error.message.split("\n");
  return lines.length > 1 ? lines.slice(1) : lines;
};

const object = (apiVersion: string, kind: string, metadata: string): string =>
  `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: ${metadata}\n`;
const IN_FLUX = "{ name: flux-system, namespace: flux-system }";

/** As `flux bootstrap` writes it. */
const SYNC =
  object("source.toolkit.fluxcd.io/v1", "GitRepository", IN_FLUX) +
  "spec: { url: https://git.example.com/a/b }\n---\n" +
  object("kustomize.toolkit.fluxcd.io/v1", "Kustomization", IN_FLUX) +
  "spec:\n  path: ./cluster\n  prune: true\n" +
  "  sourceRef: { kind: GitRepository, name: flux-system }\n";

describe("a tree of flux bootstrap", () => {
  const files = { "cluster/flux-system/gotk-sync.yaml": SYNC };

  test("is refused where the site installs Flux, with the way out", async () => {
    const lines = await refused(files, GITEA, FLUX);
    expect(lines).toHaveLength(2);
    expect(lines[0]).toMatch(
      /gotk-sync\.yaml:1 GitRepository flux-system\/flux-system: Pulumi makes .*; remove it from/,
    );
    expect(lines[1]).toMatch(
      /gotk-sync\.yaml:6 Kustomization flux-system\/flux-system: .*prune: disabled, or Flux/,
    );
  });

  test("is read where others have installed Flux", async () => {
    expect(await refused(files, GITEA)).toEqual([]);
  });
});

describe("a FluxInstance", () => {
  const instance = (spec: string): Files => ({
    "cluster/flux.yaml":
      object("fluxcd.controlplane.io/v1", "FluxInstance", IN_FLUX) +
      `spec:\n  distribution: { version: 2.x }\n${spec}`,
  });
  const withSync = instance("  sync: { kind: GitRepository, path: ./cluster }\n");

  test("with sync is refused where the site installs Flux, with the way out", async () => {
    expect(await refused(withSync, GITEA, FLUX)).toEqual([
      expect.stringMatching(
        /flux\.yaml:6 FluxInstance .*; remove spec\.sync\..*first push .*\/prune: disabled/,
      ),
    ]);
    expect(await refused(instance(""), GITEA, FLUX)).toEqual([]);
  });

  test("with sync is read where others have installed Flux", async () => {
    expect(await refused(withSync, GITEA)).toEqual([]);
  });
});

test("objects that Pulumi makes for Gitea and for Flux", async () => {
  const files = {
    "cluster/a.yaml": object("v1", "Namespace", "{ name: gitea }"),
    "cluster/b.yaml": object("v1", "Namespace", "{ name: apps }"),
    "cluster/c.yaml": object("v1", "Secret", "{ name: gitea-admin, namespace: gitea }"),
    "cluster/d.yaml": object(
      "v1",
      "ConfigMap",
      "{ name: cluster-settings, namespace: flux-system }",
    ),
    "cluster/e.yaml": object("v1", "Secret", "{ name: cluster-secrets, namespace: flux-system }"),
    // The stack has no ageKey.
    "cluster/f.yaml": object("v1", "Secret", "{ name: sops-age, namespace: flux-system }"),
  };
  const names = (await refused(files, GITEA, FLUX)).map((line) => / (.*?): /.exec(line)?.[1]);
  expect(names).toEqual([
    "Namespace gitea",
    "Secret gitea/gitea-admin",
    "ConfigMap flux-system/cluster-settings",
    "Secret flux-system/cluster-secrets",
  ]);
});

describe("a release that the site states, and the tree too", () => {
  const inTree = (name: string, namespace: string): Files => ({
    "cluster/repository.yaml": REPOSITORY,
    "cluster/release.yaml": RELEASE.replace("cilium", name).replace("kube-system", namespace),
  });

  test("Gitea stays with Pulumi", async () => {
    expect(await refused(inTree("gitea", "gitea"), GITEA)).toEqual([
      expect.stringMatching(
        /cluster\/release\.yaml:1 HelmRelease gitea\/gitea: Gitea stays with Pulumi/,
      ),
    ]);
  });

  test("others are named in the site by their HelmRelease", async () => {
    const openebs = stated("openebs", "openebs");
    expect(await refused(inTree("openebs", "openebs"), openebs)).toEqual([
      expect.stringMatching(
        /:1 HelmRelease openebs\/openebs: gitops\.seeds\.openebs .*instead: openebs\/openebs$/,
      ),
    ]);
    expect(await refused(inTree("openebs", "elsewhere"), openebs)).toEqual([]);
    const { "cluster/release.yaml": text = "", ...files } = inTree("openebs", "openebs");
    const remote = text.replace("spec:\n", "spec:\n  kubeConfig: { secretRef: { name: other } }\n");
    expect(await refused({ ...files, "cluster/release.yaml": remote }, openebs)).toEqual([]);
  });
});

test.each([
  ["dev/lab", "gitops/clusters/lab"],
  ["templates/site", "gitops/clusters/prod"],
])("the tree of %s has nothing that Pulumi makes", async (root, path) => {
  const directory = siteTree(root);
  const warn = jest.spyOn(console, "warn").mockImplementation();
  expect(await refused({}, GITEA, { ...FLUX, tree: { directory, path } })).toEqual([]);
  // These trees are for a stack with an ageKey.
  const told = warn.mock.calls.map(String).filter((text) => !text.includes("no ageKey"));
  expect(told).toEqual([]);
});
