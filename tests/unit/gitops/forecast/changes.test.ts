/** What a reviewer sees of a changed object. */
import { poolOf } from "../../../../src/contract/loadBalancer";
import { explainPoolOrder, fieldDifferences } from "../../../../src/gitops/forecast/details";
import { fluxIgnoredPaths } from "../../../../src/gitops/forecast/ignored";
import { parseGoYaml } from "../../../../src/gitops/tree/goYaml";
import { helmMerge } from "../../../../src/gitops/tree/json";
import type { Json, JsonMap } from "../../../../src/gitops/tree/json";
import { removeTrees } from "../simpleTree";
import {
  Cluster,
  SOURCES,
  forecastOf,
  kustomization,
  map,
  object,
  release,
  workload,
} from "./cluster";

afterAll(removeTrees);

const root = [kustomization("app")];
const digest = (digit: string): string => `sha256:${digit.repeat(64)}`;
const open = (a: Json) => ({ object: { a }, redacted: { a } });
const LONG = `registry.example.org/${"team/".repeat(15)}app`;
const LINES = Array.from({ length: 20 }, (_, index) => `key${index}: value`).join("\n");

test.each<[string, Json, Json, string[]]>([
  [
    "a tag with a digest",
    `2030.10.1@${digest("a")}`,
    `2030.11.0@${digest("b")}`,
    ["a: 2030.10.1@sha256:aaaaaaaaaaaa… -> 2030.11.0@sha256:bbbbbbbbbbbb…"],
  ],
  ["a long image", `${LONG}:1.0`, `${LONG}:1.1`, ["a changes: app:1.0 -> app:1.1"]],
  [
    "a file with a bump and a new line",
    `${LINES}\n  image: app:1.0\n`,
    `new: line\n${LINES}\n  image: app:1.1\n`,
    ["a changes", "a changes: image: app:1.0 -> image: app:1.1"],
  ],
  [
    "a list with a new first item",
    [{ name: "B", value: "b" }],
    [
      { name: "A", value: "a" },
      { name: "B", value: "c" },
    ],
    ["a[A].name: (none) -> A", "a[A].value: (none) -> a", "a[B].value: b -> c"],
  ],
  [
    "a list in which an item replaces another",
    [{ name: "B" }],
    [{ name: "A" }],
    ["a[A].name: (none) -> A", "a[B].name: B -> (none)"],
  ],
  [
    "arguments",
    ["--a", "--version=1.0", "--z"],
    ["--new", "--a", "--version=1.1", "--z"],
    ["a[0]: (none) -> --new", "a[2]: --version=1.0 -> --version=1.1"],
  ],
  ["a replaced item", ["x", "y"], ["x", "z"], ["a[1]: y -> z"]],
  ["a new order", ["x", "y"], ["y", "x"], ["a changes its order"]],
])("%s", (_, before, after, lines) => {
  expect(fieldDifferences(open(before), open(after))).toEqual(lines);
});

describe("a value with a secret", () => {
  const hiding = (a: Json) => {
    const text = JSON.stringify({ a }).replace(/zq\w*/g, "\uFFFD\uFFFD");
    return { object: { a }, redacted: parseGoYaml(text) };
  };

  test("shows the versions around it", () => {
    expect(fieldDifferences(hiding("zq1/app:1.0"), hiding("zq2/app:1.1"))).toEqual([
      "a: [secret]/app:1.0 -> [secret]/app:1.1",
    ]);
  });

  test.each<[Json, Json]>([
    ["zq1", "zq2"],
    ["plain1", "zq2"],
    [`${LINES} zq1`, `${LINES} zq2`],
    [[{ name: "zq1", value: "a" }], [{ name: "zq1", value: "b" }]],
    [["a"], ["zq1", "a"]],
  ])("stays hidden: %#", (before, after) => {
    const lines = fieldDifferences(hiding(before), hiding(after));
    expect(lines).not.toEqual([]);
    expect(lines.join()).not.toMatch(/zq|plain/);
  });
});

test("a release shows the versions of its chart and image before many other changes", async () => {
  const app = (tag: string, digit: string): JsonMap[] => [
    object({ apiVersion: SOURCES, kind: "OCIRepository" }, "web", {
      spec: { url: "oci://example.org/web", ref: { tag, digest: digest(digit) } },
    }),
    release(
      "web",
      {
        ...Object.fromEntries(Array.from({ length: 30 }, (_, index) => [`a${index}`, digit])),
        image: { tag: `v${tag}@${digest(digit)}` },
      },
      { chart: null, chartRef: { kind: "OCIRepository", name: "web" } },
    ),
  ];
  const { text } = await forecastOf({ root, app: app("1.0", "a") }, { app: app("1.1", "b") });
  expect(text).toMatch(/chart: 1.0@\S+ -> 1.1@\S+\n +values.image.tag: v1.0@\S+ -> v1.1@/);
});

test("a chart in the repository shows its versions", async () => {
  const chart = (version: string) => ({ "generic/Chart.yaml": `version: ${version}` });
  const { text } = await forecastOf(
    { root, app: [release("web")], ...chart("1.9") },
    chart("1.10"),
  );
  expect(text).toContain("Chart.yaml.version: 1.9 -> 1.10");
});

test.each([
  ["k8s/root", "flux-system", "./root"],
  ["k8s/clusters/prod", "flux-system", "clusters/prod"],
  ["k8s/root", "cluster", "./root"],
])("%s is built for the root %s, which reads an OCI artifact", async (path, name, inArtifact) => {
  const ofArtifact = (one: string, inner: string): JsonMap =>
    helmMerge(
      kustomization(one, { path: inner, sourceRef: { kind: "OCIRepository", name: "all" } }),
      {
        metadata: { namespace: "flux-system" },
      },
    );
  const { text } = await forecastOf(
    { [path]: [ofArtifact("app", "app")], "k8s/app": [map("a", { colour: "red" })] },
    { "k8s/app": [map("a", { colour: "blue" })] },
    { foreign: { path, root: ofArtifact(name, inArtifact) } },
  );
  expect(text.split("\n").map((line) => line.trim())).toEqual([
    "Flux makes these changes when its Git server has the commit:",
    "Kustomization flux-system/app",
    "change ConfigMap demo/a",
    "data.colour: red -> blue",
  ]);
});

describe("spec.ignore", () => {
  const ignoring = [kustomization("app", { ignore: [{ paths: ["/data/a", "/spec/values/a"] }] })];

  test("hides the change of a field, and no other", async () => {
    const app = (a: string, b: string): JsonMap[] => [map("m", { a, b }), release("r", { a })];
    const cluster = await new Cluster().apply({ root: ignoring, app: app("x", "x") });
    expect((await cluster.forecast({ app: app("y", "x") })).text).toBe("");
    const { text } = await cluster.forecast({ app: app("y", "y") });
    expect(text).toMatch(/change ConfigMap demo\/m\n +data.b: x -> y$/);
  });

  test("hides a new field, but not while the rule is new", async () => {
    const cluster = await new Cluster().apply({ root, app: [map("m")] });
    const app = [map("m", { a: "y" })];
    expect((await cluster.forecast({ root: ignoring, app })).text).toContain("data.a: (none) -> y");
    await cluster.apply({ root: ignoring });
    expect((await cluster.forecast({ app })).text).toBe("");
  });

  test.each<[JsonMap, boolean]>([
    [{ group: "apps", version: "v1", kind: "Deployment|StatefulSet", name: "w.*" }, true],
    [{ name: "we" }, false],
    [{ name: "(" }, false],
    [{ namespace: "other" }, false],
    [{ labelSelector: "tier=front, tier in (a, front),!test,tier notin (b),x!=y" }, true],
    [{ labelSelector: "tier!=front" }, false],
    [{ annotationSelector: "tier" }, false],
  ])("with the target %j selects a Deployment: %s", (target, isSelected) => {
    const web = helmMerge(workload("Deployment", "web"), {
      metadata: { labels: { tier: "front" } },
    });
    const rules = kustomization("app", { ignore: [{ paths: ["/a"], target }] });
    expect(fluxIgnoredPaths(rules, web)).toEqual(isSelected ? ["/a"] : []);
  });
});

test("a new fixed address is not shown as a new order of the pool", () => {
  const poolWith = (addresses: Record<string, string>) => {
    const object = poolOf({ range: ["192.0.2.1", "192.0.2.2"], addresses });
    return { object, redacted: object };
  };
  const lines = fieldDifferences(poolWith({}), poolWith({ FILES_IP: "192.0.2.1" }));
  const { kind, metadata } = poolWith({}).object;
  const key = { kind, namespace: "", name: metadata.name };
  expect(lines.map((line) => explainPoolOrder(key, line))).toEqual(["its fixed addresses change"]);
});

describe("an app restarts", () => {
  const running = (image: string): JsonMap => ({
    template: { spec: { containers: [{ name: "db", image }] } },
  });
  const after = (kind: string, spec: JsonMap) =>
    forecastOf(
      { root, app: [workload(kind, "db", running("db:1"))] },
      { app: [workload(kind, "db", spec)] },
    );

  test.each(["Deployment", "StatefulSet", "DaemonSet"])(
    "with the template of a %s",
    async (kind) => {
      const { text } = await after(kind, running("db:2"));
      expect(text).toContain("app restarts demo/db: Flux changes the pod template");
    },
  );

  test.each<[string, JsonMap]>([
    ["with more replicas", { ...running("db:1"), replicas: 2 }],
    ["without replicas", { ...running("db:2"), replicas: 0 }],
    ["with OnDelete", { ...running("db:2"), updateStrategy: { type: "OnDelete" } }],
  ])("not %s", async (_, spec) => {
    const { text, plan } = await after("StatefulSet", spec);
    expect(text).toContain("change StatefulSet demo/db");
    expect(plan.restartedApps).toBeUndefined();
  });
});
