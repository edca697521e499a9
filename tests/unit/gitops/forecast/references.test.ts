/** References that lead nowhere, in a preview and in `validate`. */
import { forecast } from "../../../../src/gitops/forecast/forecast";
import { loadGitOps } from "../../../../src/gitops/readGitOps";
import type { JsonMap } from "../../../../src/gitops/tree/json";
import { saidAbout } from "../layouts";
import { removeTrees, simplePrograms } from "../simpleTree";
import { Cluster, SOURCES, forecastOf, kustomization, map, object, release } from "./cluster";

afterAll(removeTrees);

const root = [kustomization("app")];
const source = (kind: string, name: string): JsonMap => object({ apiVersion: SOURCES, kind }, name);
const chartFrom = (kind: string): JsonMap => ({
  chart: { spec: { chart: "web", sourceRef: { kind, name: "x" } } },
});
const sourceRef = { kind: "HelmRepository", name: "x" };

/** An object, and the one that it refers to. */
const PAIRS: [string, JsonMap, JsonMap][] = [
  ["HelmRelease", release("web", {}, { dependsOn: [{ name: "x" }] }), release("x")],
  [
    "HelmRepository",
    release("web", {}, chartFrom("HelmRepository")),
    source("HelmRepository", "x"),
  ],
  [
    "OCIRepository",
    release("web", {}, { chart: null, chartRef: { kind: "OCIRepository", name: "x" } }),
    source("OCIRepository", "x"),
  ],
  [
    "HelmRepository",
    { ...source("HelmChart", "web"), spec: { sourceRef } },
    source("HelmRepository", "x"),
  ],
];

describe("a preview", () => {
  const withValues = release("web", {}, { valuesFrom: [{ kind: "ConfigMap", name: "x" }] });

  test.each([...PAIRS, ["ConfigMap", withValues, map("x")]])(
    "warns of a missing %s: %#",
    async (kind, from, to) => {
      const cluster = await new Cluster().apply({ root, app: [] });
      const warning = new RegExp(`app/objects.yaml:2 \\w+ demo/web: .* ${kind} demo/x, which `);
      const { warnings } = await cluster.forecast({ app: [from] });
      expect(warnings).toEqual([expect.stringMatching(warning)]);
      expect((await cluster.forecast({ app: [from, to] })).warnings).toEqual([]);
      await cluster.apply({ app: [from, to] });
      expect((await cluster.forecast({ app: [from] })).warnings).toEqual([
        expect.stringContaining("which this commit deletes"),
      ]);
    },
  );

  test("shows no change of a release whose chart or values leave the tree", async () => {
    const chartRef = { kind: "OCIRepository", name: "wiki" };
    const valuesFrom = [{ kind: "ConfigMap", name: "x" }];
    const notes = release("notes", {}, { chart: null, chartRef, valuesFrom });
    const spec = { url: "oci://registry.invalid/charts/wiki", ref: { tag: "1.0.0" } };
    const chart = { ...source("OCIRepository", "wiki"), spec };
    const values = map("x", { "values.yaml": "replicas: 2" });
    const cluster = await new Cluster().apply({ root, app: [notes, chart, values] });
    for (const left of [chart, values]) {
      const { text, warnings } = await cluster.forecast({ app: [notes, left] });
      expect(warnings).toEqual([expect.stringContaining("which this commit deletes")]);
      expect(text).not.toMatch(/change HelmRelease|->/);
    }
    await cluster.apply({ app: [notes, values] });
    expect((await cluster.forecast({ app: [notes, chart, values] })).text).not.toContain("->");
  });

  test("accepts what only the cluster has, and what is optional or suspended", async () => {
    const valuesFrom = [
      { kind: "ConfigMap", name: "y", optional: true },
      { kind: "Secret", name: "y" },
    ];
    const app = [
      release("a", {}, { ...chartFrom("HelmRepository"), valuesFrom }),
      release("b", {}, { ...chartFrom("Bucket"), suspend: true }),
    ];
    const cluster = [source("HelmRepository", "x")];
    expect((await forecastOf({ root, app: [] }, { app }, { cluster })).warnings).toEqual([]);
  });

  test("puts a Kustomization on hold whose dependency is removed", async () => {
    const app = kustomization("app", { dependsOn: [{ name: "base" }] });
    const { text, warnings } = await forecastOf(
      { root: [app, kustomization("base")], base: [], app: [map("a", { colour: "red" })] },
      { root: [app], app: [map("a", { colour: "blue" })] },
    );
    expect(text).toContain("demo/app (on hold: it needs the missing Kustomization demo/base)");
    expect(warnings).toEqual([
      expect.stringMatching(/root\/objects.yaml:2 .* depends on Kustomization demo\/base/),
    ]);
  });

  test("does not show a name from a secret", async () => {
    const variables = object({ apiVersion: "v1", kind: "Secret" }, "v", {
      stringData: { A: "zq" },
    });
    const postBuild = { substituteFrom: [{ kind: "Secret", name: "v" }] };
    const { text } = await forecastOf(
      { root: [kustomization("app", { postBuild }), variables], app: [] },
      { app: [release("web", {}, { dependsOn: [{ name: "${A}" }] })] },
    );
    expect(text).toContain("create HelmRelease demo/web");
    expect(text).not.toContain("zq");
  });
});

describe("the reader", () => {
  const OWN = { kind: "GitRepository", namespace: "flux-system", name: "flux-system" };
  const withSource = (objects: readonly JsonMap[]): JsonMap[] => [
    ...objects,
    { ...source("GitRepository", "git"), spec: { url: "https://example.org/charts" } },
  ];
  const treeWith = (...objects: JsonMap[]): string =>
    new Cluster().edit({ cluster: withSource(objects), app: [] }).directory;

  test.each(PAIRS)("of validate warns of a missing %s: %#", async (kind, from, to) => {
    const warning = `cluster/objects.yaml:2 \\w+ demo/web: .* ${kind} demo/x, which the tree`;
    expect((await saidAbout(treeWith(from))).warnings).toEqual([expect.stringMatching(warning)]);
    expect(await saidAbout(treeWith(from, to))).toEqual({ error: "", warnings: [] });
  });

  test("of validate is silent if an unread part may have the object", async () => {
    const tree = treeWith(release("web", {}, chartFrom("Bucket")), kustomization("foreign"));
    expect((await saidAbout(tree)).warnings).toEqual([expect.stringContaining("were not read")]);
  });

  const lost = (path: string): JsonMap =>
    kustomization("app", { path, sourceRef: { kind: "GitRepository", name: "x" } });

  test.each<[string, JsonMap]>([
    ["a dependency", kustomization("app", { sourceRef: OWN, dependsOn: [{ name: "x" }] })],
    ["a source", lost("elsewhere")],
    ["a source that it takes for this repository", lost("app")],
  ])("and the forecast together name %s once, with its place", async (_, one) => {
    const directory = treeWith(one);
    const warnings: string[] = [];
    const { reading } = await loadGitOps(
      {
        tree: { directory, path: "cluster" },
        flux: { manifests: "flux.yaml" },
        branch: "main",
        settings: {},
        seeds: [],
      },
      new Map(),
      {},
      simplePrograms(),
      { warn: (text) => void warnings.push(text), isOffline: false },
    );
    const delivery = { isPushed: true, isFirstPush: true, managesFlux: true };
    const found = reading && (await forecast(reading, undefined, delivery));
    const validated = await saidAbout(directory);
    for (const all of [[...warnings, ...(found?.warnings ?? [])], validated.warnings]) {
      expect(all).toEqual([expect.stringContaining(" demo/x")]);
      expect(all.join()).toContain("cluster/objects.yaml:2");
    }
  });
});
