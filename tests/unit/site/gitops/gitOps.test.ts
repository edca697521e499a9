/** `gitops`: its faults with file and line, and its model. */
import { join } from "node:path";
import { checkout } from "../../../../dev/lab/paths";
import { SiteError, formatSiteIssue } from "../../../../src/site/parse/issues";
import { parseSite } from "../../../siteFiles";
import { SITE as CLUSTER } from "../cluster/cases";

const FILE = join(checkout, "x.yaml");

/** Any directories and files do for the rules. */
const GITOPS = `gitops:
  tree: docs
  path: ./images/
  repository: platform/cluster
  settings: { REGION: eu }
  flux: { manifests: cluster.md }
  seeds:
    cilium: { helmRelease: kube-system/cilium, timeout: 10m }
    openebs: { skip: true }
    rookCeph: { helmReleases: [rook-ceph/rook-ceph, rook-ceph/cluster], osds: 3 }
    gitea:
      chart: { repository: https://dl.gitea.com/charts, name: gitea, version: "12.4.0" }
      values: { persistence: { size: 10Gi } }
      node: kw1
`;
const SITE = CLUSTER + GITOPS;

function faultsOf(text: string): string[] {
  try {
    parseSite(text, FILE);
    return [];
  } catch (error) {
    if (error instanceof SiteError) return error.issues.map(formatSiteIssue);
    throw error;
  }
}

describe("the model", () => {
  test("has what the file states, and the defaults", () => {
    expect(parseSite(SITE, FILE).gitOps).toEqual({
      tree: { directory: join(checkout, "docs"), path: "images" },
      branch: "main",
      repository: { owner: "platform", name: "cluster" },
      settings: { CLUSTER_NAME: "production", REGION: "eu" },
      flux: { manifests: "cluster.md" },
      seeds: [
        {
          name: "cilium",
          helmReleases: [{ namespace: "kube-system", name: "cilium" }],
          network: {
            endpoint: "192.0.2.20",
            nodeLocalLoadBalancing: true,
            podNetwork: "10.244.0.0/16",
          },
          releases: [],
          timeoutSeconds: 600,
        },
        {
          name: "rookCeph",
          helmReleases: [
            { namespace: "rook-ceph", name: "rook-ceph" },
            { namespace: "rook-ceph", name: "cluster" },
          ],
          releases: [],
          timeoutSeconds: 900,
          osds: 3,
        },
        {
          name: "gitea",
          helmReleases: [],
          releases: [
            {
              chart: {
                repository: "https://dl.gitea.com/charts",
                name: "gitea",
                version: "12.4.0",
              },
              namespace: "gitea",
              releaseName: "gitea",
              values: { persistence: { size: "10Gi" } },
            },
          ],
          timeoutSeconds: 900,
          node: "kw1",
        },
      ],
    });
  });

  test("has the values of charts as Helm reads them, and the rest as YAML 1.2", () => {
    const text = `${CLUSTER}gitops:
  settings: { REGION: no }
  seeds:
    rookCeph:
      releases:
        - chart: { repository: https://charts.rook.io/release, name: rook-ceph, version: v1.20.0 }
          values: { mode: 0400, enabled: no, names: [on, "on"], text: !!str 0400, empty: }
`;
    const { gitOps } = parseSite(text, FILE);
    expect(gitOps?.settings["REGION"]).toBe("no");
    expect(gitOps?.seeds[0]?.releases[0]?.values).toEqual({
      mode: 256,
      enabled: false,
      names: [true, "on"],
      text: "0400",
      empty: null,
    });
  });

  test("is absent if there is nothing to install", () => {
    expect(parseSite(CLUSTER, FILE).gitOps).toBeUndefined();
    const skipped = "gitops: { seeds: { cilium: { skip: true } } }";
    expect(parseSite(CLUSTER + skipped, FILE).gitOps).toBeUndefined();
  });

  test("needs no tree", () => {
    const text = `${CLUSTER}gitops:
  seeds:
    rookCeph:
      releases:
        - chart: { repository: https://charts.rook.io/release, name: rook-ceph, version: v1.20.0 }
        - chart: { repository: oci://ghcr.io/rook, name: rook-ceph-cluster, version: v1.20.0 }
          releaseName: ceph
          namespace: ceph
`;
    const { gitOps } = parseSite(text, FILE);
    expect(gitOps?.tree).toBeUndefined();
    expect(gitOps?.seeds[0]?.releases.map((one) => [one.namespace, one.releaseName])).toEqual([
      ["rook-ceph", "rook-ceph"],
      ["ceph", "ceph"],
    ]);
  });
});

const without = (line: string) => (text: string) => text.replace(line, "");
const seed = (name: string, value: string) => (text: string) =>
  text.replace(new RegExp(`    ${name}: \\{.*\n`), `    ${name}: ${value}\n`);

type Case = [string, (site: string) => string, string];
const FAULTS: Case[] = [
  [
    "no cluster",
    (s) => s.replace(/cluster:\n(?: {2}.*\n)+/, "").replaceAll(/ {4}role: .*\n/g, ""),
    "gitops: the site has no cluster; set cluster, or remove gitops",
  ],
  [
    "a tree that does not exist",
    (s) => s.replace("tree: docs", "tree: nowhere"),
    `gitops.tree: ${checkout}/nowhere does not exist; correct the path`,
  ],
  [
    "a path that does not exist",
    (s) => s.replace("./images/", "clusters/prod"),
    `gitops.path: ${checkout}/docs/clusters/prod does not exist; correct the path`,
  ],
  [
    "a path to a file",
    (s) => s.replace("./images/", "cluster.md"),
    `gitops.path: ${checkout}/docs/cluster.md is not a directory`,
  ],
  [
    "a path out of the tree",
    (s) => s.replace("./images/", "../lab"),
    "gitops.path: contains '..'; write the path without '..'",
  ],
  ["a tree without a path", without("  path: ./images/\n"), "gitops.path: is missing; set"],
  [
    "a path without a tree",
    without("  tree: docs\n"),
    "gitops.path: is a path in the tree, but gitops.tree is missing; set gitops.tree",
  ],
  [
    "manifests that do not exist",
    (s) => s.replace("cluster.md", "gotk.yaml"),
    `gitops.flux.manifests: ${checkout}/docs/gotk.yaml does not exist`,
  ],
  [
    "Flux without a repository",
    without("  repository: platform/cluster\n"),
    "gitops.repository: is missing; set OWNER/NAME of the repository that Flux follows",
  ],
  [
    "a repository that is none",
    (s) => s.replace("platform/cluster", "https://git.example.org/a/b"),
    "gitops.repository: is not a repository; write OWNER/NAME",
  ],
  [
    "a repository without Gitea",
    (s) => s.replace(/ {4}gitea:\n( {6}.*\n)+/, "    gitea: { skip: true }\n"),
    "gitops.repository: the site has no Gitea to push to; set gitops.seeds.gitea",
  ],
  [
    "a seed that says nothing",
    seed("cilium", "{ timeout: 5m }"),
    "gitops.seeds.cilium: does not say what is installed; set exactly one of skip: true, " +
      "helmRelease, helmReleases, chart, releases",
  ],
  [
    "a seed that says two things",
    seed("openebs", "{ skip: true, helmRelease: openebs/openebs }"),
    "gitops.seeds.openebs: sets skip and helmRelease; set exactly one of",
  ],
  [
    "values beside a HelmRelease",
    seed("cilium", "{ helmRelease: kube-system/cilium, values: { a: 1 } }"),
    "gitops.seeds.cilium.values: goes with chart alone; remove it",
  ],
  [
    "a HelmRelease without namespace",
    seed("cilium", "{ helmRelease: cilium }"),
    "gitops.seeds.cilium.helmRelease: is not the namespace and the name of an object",
  ],
  [
    "a HelmRelease that is there twice",
    seed("rookCeph", "{ helmReleases: [rook/a, rook/a] }"),
    "gitops.seeds.rookCeph.helmReleases[1]: rook/a is there twice; keep one",
  ],
  [
    "a HelmRelease for Gitea",
    (s) => s.replace(/ {4}gitea:\n( {6}.*\n)+/, "    gitea: { helmRelease: a/b, node: kw1 }\n"),
    "gitops.seeds.gitea.helmRelease: unknown key; known: skip, chart",
  ],
  [
    "Gitea without a chart",
    (s) => s.replace(/ {4}gitea:\n( {6}.*\n)+/, "    gitea: { node: kw1 }\n"),
    "gitops.seeds.gitea: does not say what is installed; set exactly one of skip: true, chart, " +
      "releases",
  ],
  [
    "Gitea without a node",
    without("      node: kw1\n"),
    "gitops.seeds.gitea.node: is missing; set",
  ],
  [
    "Gitea on a controller",
    (s) => s.replace("node: kw1", "node: kc1"),
    "gitops.seeds.gitea.node: kc1 is not a worker; set one of kw1, kw2",
  ],
  [
    "Gitea on a VM that does not exist",
    (s) => s.replace("node: kw1", "node: kw3"),
    "gitops.seeds.gitea.node: there is no VM kw3; did you mean kw1?",
  ],
  [
    "Gitea on a worker with a taint",
    (s) => s.replace("  kw1:\n", '  kw1:\n    taints: ["dedicated=gpu:NoSchedule"]\n'),
    "gitops.seeds.gitea.node: Gitea does not tolerate the taint dedicated:NoSchedule of kw1",
  ],
  [
    "another name for Gitea's objects",
    (s) => s.replace("values: { persistence", "values: { nameOverride: git, persistence"),
    "gitops.seeds.gitea.values.nameOverride: names Gitea's objects",
  ],
  [
    "a range of versions of a chart",
    (s) => s.replace('version: "12.4.0"', 'version: "12.x"'),
    "gitops.seeds.gitea.chart.version: is not one version of a chart; pin one",
  ],
  [
    "a chart without version",
    (s) => s.replace(', version: "12.4.0"', ""),
    "gitops.seeds.gitea.chart.version: is missing; set it",
  ],
  [
    "a chart repository with a password",
    (s) => s.replace("https://dl.gitea", "https://user:secret@dl.gitea"),
    "gitops.seeds.gitea.chart.repository: is not the address of a chart repository",
  ],
  [
    "a setting that no variable can have",
    (s) => s.replace("REGION", "the-region"),
    "gitops.settings.the-region: is not the name of a variable",
  ],
  [
    "OSDs of another seed",
    seed("cilium", "{ helmRelease: kube-system/cilium, osds: 3 }"),
    "gitops.seeds.cilium.osds: unknown key",
  ],
];

describe("faults", () => {
  test("the site that the cases edit is right", () => {
    expect(faultsOf(SITE)).toEqual([]);
  });

  test("Gitea may run on a worker with a taint that its values tolerate", () => {
    const tainted = SITE.replace("  kw1:\n", '  kw1:\n    taints: ["dedicated=gpu:NoSchedule"]\n');
    const values = "values: { tolerations: [{ key: dedicated, operator: Exists }], persistence";
    expect(faultsOf(tainted.replace("values: { persistence", values))).toEqual([]);
  });

  test.each(FAULTS)("%s", (_, edit, expected) => {
    const text = edit(SITE);
    expect(text).not.toBe(SITE);
    const faults = faultsOf(text);
    expect(faults.map((fault) => fault.replace(/^\S+x\.yaml:\d+:\d+ /, ""))).toEqual(
      expect.arrayContaining([expect.stringContaining(expected)]),
    );
    for (const fault of faults) expect(fault).toMatch(/x\.yaml:\d+:\d+ \S.*: .+; .+/);
  });
});

describe("firstValues", () => {
  const withFirst = (after: string, values: string): string =>
    SITE.replace(after, `${after}, firstValues: ${values}`);

  test("belong to a HelmRelease", () => {
    const firstOf = (text: string) =>
      parseSite(text, FILE).gitOps?.seeds.flatMap(({ firstValues }) => firstValues ?? []);
    expect(firstOf(withFirst("timeout: 10m", "{ a: 1 }"))).toEqual([
      { "kube-system/cilium": { a: 1 } },
    ]);
    expect(firstOf(withFirst("osds: 3", "{ rook-ceph/cluster: { a: 1 } }"))).toEqual([
      { "rook-ceph/cluster": { a: 1 } },
    ]);
  });

  test("are refused without one", () => {
    expect(faultsOf(withFirst("osds: 3", "{ monitoring: { enabled: false } }"))).toEqual([
      expect.stringMatching(/rookCeph.firstValues.monitoring.*below one of rook-ceph\/rook-ceph,/s),
    ]);
    const chart = "chart: { repository: https://charts, name: openebs, version: 4.2.0 }";
    expect(faultsOf(SITE.replace("skip: true", `${chart}, firstValues: { a: 1 }`))).toEqual([
      expect.stringMatching(/openebs.firstValues.*goes with helmRelease.*move them to values/s),
    ]);
  });
});
