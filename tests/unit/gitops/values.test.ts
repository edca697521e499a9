/** The values of a HelmRelease, from the release and from what it references. */
import { join } from "node:path";
import {
  FOR_K0S,
  RELEASE,
  REPOSITORY,
  inSpec,
  onlyRelease,
  reading,
  refusalOf,
  valuesIn,
} from "./releaseTree";
import type { Files } from "./releaseTree";
import { parseSite } from "../../siteFiles";
import { SITE, inCluster } from "../site/cluster/cases";
import { removeTrees, siteTree } from "./simpleTree";

afterAll(removeTrees);

describe("a variable of a Secret in a nested Kustomization", () => {
  const kustomization = (name: string, spec: string): string =>
    "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\n" +
    `metadata: { name: ${name}, namespace: flux-system }\n` +
    `spec: { path: ./${name}, sourceRef: { kind: GitRepository, name: flux-system }, ${spec} }\n`;
  const nested = (spec: string): Files => ({
    "cluster/infra.yaml": kustomization(
      "infra",
      "postBuild: { substituteFrom: [{ kind: Secret, name: cluster-secrets }] }",
    ),
    "infra/network.yaml": kustomization("network", spec),
  });

  const withToken = RELEASE.replace("replicas: 1", "password: '${TOKEN}'");
  const variables = "{ TOKEN: '${PASSWORD}', CHARTS: helm.cilium.io }";

  test.each<[string, Files]>([
    ["`substitute`", nested(`postBuild: { substitute: ${variables} }`)],
    [
      "a ConfigMap",
      {
        ...nested("postBuild: { substituteFrom: [{ kind: ConfigMap, name: network }] }"),
        "infra/variables.yaml":
          "apiVersion: v1\nkind: ConfigMap\n" +
          `metadata: { name: network, namespace: flux-system }\ndata: ${variables}\n`,
      },
    ],
  ])("in %s makes the values secret, and not the source of the chart", async (_, files) => {
    const { isSecret, release } = await onlyRelease({
      ...files,
      "network/release.yaml": withToken,
      "network/repository.yaml": REPOSITORY.replace("helm.cilium.io", "${CHARTS}"),
    });
    expect(isSecret).toBe(true);
    expect(JSON.parse(release.values)).toMatchObject({ operator: { password: "not-a-real-one" } });
    expect(release.chart).toMatchObject({ url: "https://helm.cilium.io/" });
    expect(release.adopter?.faults).toBeUndefined();
  });

  test("makes the values secret also if they have only a part of it", async () => {
    const { isSecret, release } = await onlyRelease({
      ...nested("postBuild: { substitute: { TOKEN: '${PASSWORD:0:3}' } }"),
      "network/release.yaml": withToken,
      "network/repository.yaml": REPOSITORY,
    });
    expect(isSecret).toBe(true);
    expect(JSON.parse(release.values)).toMatchObject({ operator: { password: "not" } });
  });

  test("makes nothing secret if only other fields than `patches` have it", async () => {
    const patch = "{ target: { kind: HelmRelease }, patch: 'spec: { interval: 5m }' }";
    const { isSecret, release } = await onlyRelease({
      ...nested(`postBuild: { substitute: ${variables} }, patches: [${patch}]`),
      "network/release.yaml": RELEASE,
      "network/repository.yaml": REPOSITORY,
    });
    expect(isSecret).toBe(false);
    expect(release.adopter?.faults).toBeUndefined();
  });

  test("in `patches` makes the values secret", async () => {
    const patch = "{ target: { kind: HelmRelease }, patch: 'spec: { values: ${PASSWORD} }' }";
    const { isSecret } = await onlyRelease({
      ...nested(`patches: [${patch}]`),
      "network/release.yaml": RELEASE,
      "cluster/repository.yaml": REPOSITORY,
    });
    expect(isSecret).toBe(true);
  });
});

describe("values", () => {
  const from = (...references: string[]): Files =>
    inSpec(`  valuesFrom:\n${references.map((one) => `    - { ${one} }\n`).join("")}`);
  const map = (name: string, data: string, kind = "ConfigMap"): string =>
    `apiVersion: v1\nkind: ${kind}\nmetadata: { name: ${name}, namespace: kube-system }\n${data}\n`;

  test("of references come first, in their order", async () => {
    const values = await valuesIn({
      ...from("kind: ConfigMap, name: a", "kind: ConfigMap, name: b, valuesKey: other.yaml"),
      "cluster/maps.yaml":
        map(
          "a",
          "data:\n  values.yaml: |\n    a: 1\n    b: 1\n    operator: { replicas: 5, x: 1 }",
        ) + `---\n${map("b", "data:\n  other.yaml: |\n    b: 2")}`,
    });
    expect(values).toEqual({
      a: 1,
      b: 2,
      operator: { replicas: 1, x: 1, rollOutPods: true },
      ipam: { mode: "kubernetes" },
      ...FOR_K0S,
    });
  });

  test("of a Secret are secret", async () => {
    const login = Buffer.from("login: { user: me }").toString("base64");
    const read = await onlyRelease({
      ...from("kind: Secret, name: s"),
      "cluster/secret.yaml": map("s", `data: { values.yaml: ${login} }`, "Secret"),
    });
    expect(read.isSecret).toBe(true);
    expect(JSON.parse(read.release.values)).toMatchObject({ login: { user: "me" } });
  });

  test.each([
    ["a.b", "5", { a: { b: 5 } }],
    ["a.b", "05", { a: { b: "05" } }],
    ["a.b", '"5"', { a: { b: "5" } }],
    ["a.b", "true", { a: { b: true } }],
    ["a\\.b", "x", { "a.b": "x" }],
    ["list[1].x", "x", { list: [null, { x: "x" }] }],
    ["operator.replicas", "7", { operator: { replicas: 7 } }],
    ["operator", "7", { operator: { replicas: 1 } }],
    ["a", "x\\,y", { a: "x,y" }],
  ])("at the path %s: %j", async (path, text, expected) => {
    const reference = `kind: ConfigMap, name: a, valuesKey: k, targetPath: '${path}'`;
    const files = {
      ...from(reference),
      "cluster/maps.yaml": map("a", `data: { k: ${JSON.stringify(text)} }`),
    };
    expect(await valuesIn(files)).toMatchObject(expected);
  });

  test("at a path in a map that a reference has too: those of the release win", async () => {
    const files = {
      ...from(
        "kind: ConfigMap, name: a",
        "kind: ConfigMap, name: a, valuesKey: k, targetPath: operator.replicas",
        "kind: ConfigMap, name: a, valuesKey: k, targetPath: operator.other",
      ),
      "cluster/maps.yaml": map("a", 'data: { k: "7", values.yaml: "operator: { x: 1 }" }'),
    };
    expect(await valuesIn(files)).toMatchObject({ operator: { x: 1, replicas: 1, other: 7 } });
  });

  test("at a path, as they are", async () => {
    const files = {
      ...from("kind: ConfigMap, name: a, valuesKey: k, targetPath: a, literal: true"),
      "cluster/maps.yaml": map("a", 'data: { k: "{x,y}=5" }'),
    };
    expect(await valuesIn(files)).toMatchObject({ a: "{x,y}=5" });
  });

  test("that are optional", async () => {
    const files = from(
      "kind: ConfigMap, name: none, optional: true",
      "kind: ConfigMap, name: a, valuesKey: none, optional: true",
    );
    const maps = { "cluster/maps.yaml": map("a", "data: { k: v }") };
    expect(await valuesIn({ ...files, ...maps })).toEqual({
      operator: { replicas: 1, rollOutPods: true },
      ipam: { mode: "kubernetes" },
      ...FOR_K0S,
    });
  });

  test.each<[string, Files, string]>([
    [
      "a map that is not in the tree",
      from("kind: ConfigMap, name: none"),
      "release.yaml:8 HelmRelease kube-system/cilium: valuesFrom names ConfigMap " +
        "kube-system/none, which is not in the tree",
    ],
    [
      "an entry that the map does not have",
      { ...from("kind: ConfigMap, name: a"), "cluster/a.yaml": map("a", "data: { k: v }") },
      "valuesFrom names ConfigMap kube-system/a, which has no entry values.yaml",
    ],
    [
      "an entry that is not a map",
      {
        ...from("kind: ConfigMap, name: a"),
        "cluster/a.yaml": map("a", "data: { values.yaml: v }"),
      },
      "the entry that valuesFrom names is not a map of values",
    ],
    [
      "a value that Helm would split",
      {
        ...from("kind: ConfigMap, name: a, valuesKey: k, targetPath: x"),
        "cluster/a.yaml": map("a", 'data: { k: "a,b" }'),
      },
      "set literal: true on the reference",
    ],
    [
      "a path through a text",
      {
        ...from("kind: ConfigMap, name: a, valuesKey: k, targetPath: ipam.mode.x"),
        "cluster/a.yaml": map("a", "data: { k: v }"),
      },
      "targetPath ipam.mode.x leads through a value without x",
    ],
    [
      "a Secret that nothing decrypts",
      {
        ...from("kind: Secret, name: s"),
        "cluster/s.yaml": map(
          "s",
          'stringData: { values.yaml: "ENC[x]" }\nsops: { mac: "ENC[m]" }',
          "Secret",
        ),
      },
      "it is encrypted, and the Kustomization flux-system/flux-system has no spec.decryption",
    ],
  ])("%s is refused", async (_, files, message) => {
    expect(await refusalOf(reading(files))).toMatch(message);
  });
});

/** Any directory does. */
const TREE = `gitops:
  tree: docs
  path: images
  seeds:
    cilium: { helmRelease: kube-system/cilium }
    openebs: { skip: true }
    rookCeph: { skip: true }
    gitea: { skip: true }
`;

test.each([
  ["true", "localhost", 7443],
  ["false", "192.0.2.20", 6443],
])("the template's Cilium reaches the API with load balancing %s", async (is, host, port) => {
  const text = inCluster(`  nodeLocalLoadBalancing: ${is}`)(SITE);
  const { settings } = parseSite(text + TREE, join(process.cwd(), "x.yaml")).gitOps ?? {};
  const tree = { directory: siteTree("templates/site"), path: "gitops/clusters/prod" };
  const { seeds } = await reading({}, {}, new Map(), { tree, ...(settings && { settings }) });
  expect(JSON.parse(seeds[0]?.releases[0]?.release.values ?? "")).toMatchObject({
    k8sServiceHost: host,
    k8sServicePort: port,
  });
});
