/** The GitOps trees of the lab and of the template: what the reader and Flux require of them. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { parseAllDocuments } from "yaml";
import { z } from "zod";
import { readGitOpsInProgram } from "../../../components/gitops/reader";
import type { GitOpsSecrets } from "../../../src/gitops/readGitOps";
import { mapDisksByNode } from "../../../src/gitops/releases/cephDisks";
import { checkout } from "../../../dev/lab/paths";
import { loadSite } from "../../siteFiles";
import { STORAGE_WORKER } from "../gitops/releaseTree";
import { simplePrograms } from "../gitops/simpleTree";

const LAB = join(checkout, "dev", "lab", "gitops");
const TEMPLATE = join(checkout, "templates", "site", "gitops");

const manifest = z.looseObject({
  kind: z.string(),
  metadata: z.looseObject({ name: z.string(), namespace: z.string().optional() }),
  spec: z.looseObject({}).optional(),
});
const action = z.strictObject({
  disableHooks: z.boolean().optional(),
  strategy: z.strictObject({ name: z.string() }),
});
const release = z.strictObject({
  interval: z.string(),
  timeout: z.string().optional(),
  install: action.optional(),
  upgrade: action.optional(),
  dependsOn: z.array(z.strictObject({ name: z.string() })).optional(),
  chart: z.strictObject({
    spec: z.strictObject({
      chart: z.string(),
      version: z.string().optional(),
      sourceRef: z.looseObject({ kind: z.string(), name: z.string() }),
    }),
  }),
  values: z.looseObject({}).optional(),
});
const kustomization = z.looseObject({ path: z.string() });

function manifests(directory: string): z.infer<typeof manifest>[] {
  const files = readdirSync(directory).filter((name) => name !== "kustomization.yaml");
  return files
    .filter((name) => name.endsWith(".yaml"))
    .flatMap((name) => parseAllDocuments(readFileSync(join(directory, name), "utf8")))
    .map((document) => manifest.parse(document.toJS()));
}

function releases(tree: string) {
  return manifests(join(tree, "infrastructure"))
    .filter(({ kind }) => kind === "HelmRelease")
    .map(({ metadata, spec }) => ({ ...metadata, ...release.parse(spec) }));
}

/** In the order of their installation. */
const NAMES = [
  "kube-system/cilium",
  "openebs/openebs",
  "rook-ceph/rook-ceph",
  "rook-ceph/ceph-csi-drivers",
  "rook-ceph/rook-ceph-cluster",
];

test.each([
  // The lab has Rook 1.19, which needs no chart for its drivers.
  [LAB, NAMES.filter((name) => name !== "rook-ceph/ceph-csi-drivers")],
  [TEMPLATE, NAMES],
])("%s has the add-ons, as releases that can adopt a seed", (tree, names) => {
  // The strict schema has no targetNamespace, storageNamespace, releaseName or postRenderers.
  const found = releases(tree).map(({ namespace = "", name }) => `${namespace}/${name}`);
  expect(found.sort()).toEqual([...names].sort());
});

test("the lab's releases use charts of the tree, which have the names of the real ones", () => {
  for (const { name, chart } of releases(LAB)) {
    const file = join(LAB, chart.spec.chart, "Chart.yaml");
    expect(readFileSync(file, "utf8")).toContain(`\nname: ${name}\n`);
  }
});

test("the template's releases have one version each, and a repository beside them", () => {
  const all = manifests(join(TEMPLATE, "infrastructure"));
  for (const { namespace, chart } of releases(TEMPLATE)) {
    expect(chart.spec.version).toMatch(/^v?\d+\.\d+\.\d+$/);
    const { kind, name } = chart.spec.sourceRef;
    const source = all.find(
      ({ kind: itsKind, metadata }) =>
        itsKind === kind && metadata.name === name && metadata.namespace === namespace,
    );
    expect(source).toBeDefined();
  }
});

test("the template's Cilium supports its Kubernetes, in the site and in the tree", () => {
  const { cluster, gitOps } = loadSite(join(TEMPLATE, "..", "stacks", "prod.yaml"));
  // https://docs.cilium.io/en/v1.20/network/kubernetes/compatibility/
  expect(["1.33", "1.34", "1.35", "1.36"]).toContain(cluster?.k0sVersion);
  const inSite = gitOps?.seeds[0]?.releases[0]?.chart.version;
  expect(inSite).toMatch(/^1\.20\./);
  const inTree = releases(TEMPLATE).find(({ name }) => name === "cilium");
  expect(inTree?.chart.spec.version).toBe(inSite);
});

test("the template's add-ons stay in the cluster when a line of the tree is removed", () => {
  const all = manifests(join(TEMPLATE, "infrastructure"));
  const kept = all.filter(({ kind }) => ["Namespace", "HelmRelease"].includes(kind));
  expect(kept).toHaveLength(7);
  const annotations = { "kustomize.toolkit.fluxcd.io/prune": "disabled" };
  for (const { metadata } of kept) expect(metadata).toMatchObject({ annotations });
});

test("Flux repeats failed installations and upgrades of the template's releases", () => {
  const strategy = { name: "RetryOnFailure" };
  for (const one of releases(TEMPLATE)) {
    expect(one).toMatchObject({ install: { strategy }, upgrade: { strategy } });
  }
});

test("the pods of the template's Cilium mount the BPF file system", () => {
  const cilium = releases(TEMPLATE).find(({ name }) => name === "cilium");
  expect(cilium?.values).not.toHaveProperty("bpf.autoMount");
});

test("the template's Ceph stores data on one node, and leaves the default class to OpenEBS", () => {
  const replicated = z.looseObject({
    size: z.literal(1),
    requireSafeReplicaSize: z.literal(false),
  });
  const pool = z.looseObject({
    spec: z.looseObject({ replicated }),
    storageClass: z.looseObject({ enabled: z.boolean(), isDefault: z.literal(false).optional() }),
  });
  const ceph = releases(TEMPLATE).find(({ name }) => name === "rook-ceph-cluster");
  const values = z.record(z.string(), z.unknown()).parse(ceph?.values);
  const { cephBlockPools, cephFileSystems, cephObjectStores } = values;
  const pools = z.array(pool).parse(cephBlockPools);
  const classes = pools.map(({ storageClass }) => storageClass).filter(({ enabled }) => enabled);
  expect(classes).toEqual([expect.objectContaining({ name: "ceph-block", isDefault: false })]);
  // The chart's default file systems and object stores have three copies.
  expect([cephFileSystems, cephObjectStores]).toEqual([[], []]);
});

test("the template's Ceph replaces the copies of a zone that is down", () => {
  const ceph = releases(TEMPLATE).find(({ name }) => name === "rook-ceph-cluster");
  expect(ceph?.values).toMatchObject({
    cephClusterSpec: { cephConfig: { global: { mon_osd_down_out_subtree_limit: "region" } } },
  });
});

test.each([
  [LAB, join(LAB, "clusters", "lab"), LAB],
  // Paths of Flux are relative to the user's repository.
  [TEMPLATE, join(TEMPLATE, "clusters", "prod"), join(TEMPLATE, "..")],
])("the paths of the Kustomizations of %s exist", (_, cluster, repository) => {
  const paths = manifests(cluster).map(({ spec }) => kustomization.parse(spec).path);
  expect(paths).toHaveLength(2);
  for (const path of paths) expect(existsSync(join(repository, path))).toBe(true);
});

describe("the template's tree in a repository of its own", () => {
  let repository: string;
  beforeAll(() => {
    repository = mkdtempSync(join(tmpdir(), "pulumi-microvm-template-"));
    execFileSync("git", ["init", "--quiet", repository]);
    cpSync(TEMPLATE, join(repository, "gitops"), { recursive: true });
  });
  afterAll(() => rmSync(repository, { recursive: true }));

  const disks = mapDisksByNode([STORAGE_WORKER], []);
  const read = (secrets: GitOpsSecrets) => {
    const helmReleases = NAMES.map((one) => {
      const [namespace = "", name = ""] = one.split("/");
      return { namespace, name };
    });
    const seed = { name: "rookCeph" as const, helmReleases, releases: [], timeoutSeconds: 60 };
    const model = {
      tree: { directory: join(repository, "gitops"), path: "clusters/prod" },
      branch: "main",
      settings: { CLUSTER_NAME: "prod" },
      flux: { manifests: "clusters/prod/flux-system/gotk-components.yaml" },
      seeds: [seed],
    };
    return readGitOpsInProgram(model, disks, secrets, simplePrograms());
  };

  test("has all releases, without a warning", async () => {
    const warn = jest.spyOn(pulumi.log, "warn").mockResolvedValue();
    const { seeds } = await read({ ageKey: "AGE-SECRET-KEY-1" });
    const found = seeds.flatMap(({ releases }) => releases.map(({ release }) => release));
    expect(found.map(({ namespace, releaseName }) => `${namespace}/${releaseName}`)).toEqual(NAMES);
    expect(seeds[0]?.osds).toBe(1);
    expect(warn.mock.calls).toEqual([]);
  });

  test("is a warning without the key that its Kustomizations name", async () => {
    const warn = jest.spyOn(pulumi.log, "warn").mockResolvedValue();
    await read({});
    expect(warn.mock.calls.map(([text]) => text)).toEqual([
      expect.stringMatching(
        /prod\/apps\.yaml:18 Kustomization flux-system\/apps: .* no ageKey; run/,
      ),
      expect.stringMatching(/prod\/infrastructure\.yaml:18 .* no ageKey; run/),
    ]);
  });
});
