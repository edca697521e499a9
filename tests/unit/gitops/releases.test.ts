/** HelmReleases of a tree as the releases that Helm installs before Flux. */
import { join } from "node:path";
import { readGitOpsInProgram } from "../../../components/gitops/reader";
import { locateTreeRepository } from "../../../src/gitops/readGitOps";
import { checkout } from "../../../dev/lab/paths";
import type { GitOpsModel } from "../../../src/site/gitops/model";
import {
  FILES,
  RELEASE,
  REPOSITORY,
  edited,
  inSpec,
  lastRoot,
  onlyRelease,
  reading,
  refusalOf,
} from "./releaseTree";
import { removeTrees } from "./simpleTree";

afterAll(removeTrees);

test("a release as Flux would install it", async () => {
  const read = await onlyRelease(FILES);
  expect(read).toEqual({
    release: {
      releaseName: "cilium",
      namespace: "kube-system",
      storageNamespace: "kube-system",
      chart: {
        kind: "repository",
        url: "https://helm.cilium.io/",
        name: "cilium",
        version: "1.19.3",
      },
      values: JSON.stringify({
        envoy: { rollOutPods: true },
        ipam: { mode: "kubernetes" },
        k8sServiceHost: "localhost",
        kubeProxyReplacement: true,
        operator: { replicas: 1, rollOutPods: true },
        rollOutCiliumPods: true,
      }),
      adopter: {
        namespace: "kube-system",
        name: "cilium",
        source: `${lastRoot()}/cluster/release.yaml:1`,
      },
    },
    isSecret: false,
    dependsOn: [],
  });
});

test("a suspended one says so: only the provider knows whether Flux has it already", async () => {
  const { release } = await onlyRelease(inSpec("  suspend: true\n"));
  expect(release.adopter?.isSuspended).toBe(true);
});

test("the hooks of its chart run only where Flux runs them", async () => {
  const { release } = await onlyRelease(inSpec("  upgrade: { disableHooks: true }\n"));
  expect(release.withoutHooks).toEqual(["upgrade"]);
});

describe("names", () => {
  test.each([
    ["releaseName: net", "net", "kube-system"],
    ["targetNamespace: net\n  storageNamespace: net", "net-cilium", "net"],
    ["targetNamespace: net\n  storageNamespace: net\n  releaseName: own", "own", "net"],
  ])("%j", async (text, releaseName, namespace) => {
    const { release } = await onlyRelease(inSpec(`  ${text}\n`));
    expect(release).toMatchObject({ releaseName, namespace, storageNamespace: namespace });
  });
});

describe("charts", () => {
  const oci = REPOSITORY.replace("spec:", "spec:\n  type: oci").replace(
    "https://helm.cilium.io/",
    "oci://ghcr.io/charts/",
  );
  const reference = `  chartRef: { kind: OCIRepository, name: cilium, namespace: sources }\n`;
  const withoutChart = (text: string) => RELEASE.replace(/ {2}chart:\n( {4}.*\n)+/, text);
  const ociRepository = (ref: string): string =>
    "apiVersion: source.toolkit.fluxcd.io/v1\nkind: OCIRepository\n" +
    "metadata: { name: cilium, namespace: sources }\n" +
    `spec: { url: "oci://ghcr.io/charts/cilium", ref: ${ref} }\n`;

  test("of a repository of type oci", async () => {
    const { release } = await onlyRelease({ ...FILES, "cluster/repository.yaml": oci });
    expect(release.chart).toEqual({
      kind: "oci",
      url: "oci://ghcr.io/charts/cilium",
      version: "1.19.3",
    });
  });

  test("of a registry without TLS", async () => {
    const insecure = oci.replace("type: oci", "type: oci\n  insecure: true");
    const { release } = await onlyRelease({ ...FILES, "cluster/repository.yaml": insecure });
    expect(release.chart).toMatchObject({ kind: "oci", plainHttp: true });
    const { release: other } = await onlyRelease({
      "cluster/release.yaml": withoutChart(reference),
      "cluster/oci.yaml": ociRepository("{ tag: 1.19.3 }, insecure: true"),
    });
    expect(other.chart).toMatchObject({ kind: "oci", plainHttp: true });
  });

  test("of an OCIRepository", async () => {
    const { release } = await onlyRelease({
      "cluster/release.yaml": withoutChart(reference),
      "cluster/oci.yaml": ociRepository("{ tag: 1.19.3 }"),
    });
    expect(release.adopter?.extendsVersion).toBe(true);
    expect(release.chart).toEqual({
      kind: "oci",
      url: "oci://ghcr.io/charts/cilium",
      version: "1.19.3",
    });
  });

  test("with a range of versions, as Flux has it", async () => {
    const { release } = await onlyRelease(edited("version: 1.19.3", 'version: ">=1.19 <2"'));
    expect(release.chart.version).toBe(">=1.19 <2");
    const oci = await onlyRelease({
      "cluster/release.yaml": withoutChart(reference),
      "cluster/oci.yaml": ociRepository("{ tag: 1.19.3, semver: 1.x }"),
    });
    expect(oci.release.chart.version).toBe("1.x");
  });

  test.each([
    "{ semver: 1.x, semverFilter: rc }",
    "{ tag: latest }",
    '{ digest: "sha256:00" }',
    "{}",
  ])("an OCIRepository at %s is refused", async (ref) => {
    const files = {
      "cluster/release.yaml": withoutChart(reference),
      "cluster/oci.yaml": ociRepository(ref),
    };
    expect(await refusalOf(reading(files))).toMatch(
      /oci\.yaml:4 OCIRepository sources\/cilium: .*is not a chart version; pin/,
    );
  });

  const ownOciRepository = (fields: string): string =>
    withoutChart(
      "  chart:\n    kind: OCIRepository\n" +
        `    spec:\n      url: oci://ghcr.io/charts/cilium\n      ${fields}\n`,
    );

  test("of an OCIRepository that the release states itself, with its login", async () => {
    const fields = "ref: { tag: 1.19.3 }\n      insecure: true\n      secretRef: { name: login }";
    const { release } = await onlyRelease({
      "cluster/release.yaml": ownOciRepository(fields),
      "cluster/login.yaml":
        "apiVersion: v1\nkind: Secret\nmetadata: { name: login, namespace: kube-system }\n" +
        "stringData: { username: me, password: mine }\n",
    });
    expect(release.adopter?.extendsVersion).toBe(true);
    expect(release.login).toEqual({ username: "me", password: "mine" });
    expect(release.chart).toEqual({
      kind: "oci",
      url: "oci://ghcr.io/charts/cilium",
      version: "1.19.3",
      plainHttp: true,
    });
  });

  test.each([
    ["ref: { tag: latest }", "it has latest, which is not a chart version"],
    ["provider: aws", "charts behind a cloud's login"],
    ["secretRef: { name: login }", "Secret kube-system/login is not in the tree"],
  ])("its %s is refused at that line", async (fields, what) => {
    const release = ownOciRepository(fields);
    const line = release.split("\n").indexOf(`      ${fields}`) + 1;
    expect(await refusalOf(reading({ "cluster/release.yaml": release }))).toContain(
      `release.yaml:${line} HelmRelease kube-system/cilium: ${what}`,
    );
  });

  const path = edited(
    "chart: cilium\n      version: 1.19.3\n      sourceRef:\n        kind: HelmRepository\n" +
      "        name: cilium",
    "chart: ./charts/cilium\n      version: 1.x\n      sourceRef:\n        kind: GitRepository\n" +
      "        name: flux-system\n        namespace: flux-system",
  );

  test("of a path of the repository, whose version is that of its Chart.yaml", async () => {
    const { release } = await onlyRelease({
      ...path,
      "charts/cilium/Chart.yaml": "name: cilium\nversion: 0.1.0\n",
    });
    expect(release.chart).toEqual({
      kind: "path",
      path: `${lastRoot()}/charts/cilium`,
      name: "cilium",
      version: "0.1.0",
    });
    expect(release.adopter?.extendsVersion).toBeUndefined();
  });

  const pathWith = (text: string) => ({
    "cluster/release.yaml": (path["cluster/release.yaml"] ?? "").replace("version: 1.x", text),
    "charts/cilium/Chart.yaml": "name: cilium\nversion: 0.1.0\n",
    "charts/cilium/values.yaml": "operator: { replicas: 2 }\n",
    "charts/prod.yaml": "operator: { replicas: 3, extra: prod }\ndebug: false\n",
    "charts/last.yaml": "debug: true\n",
  });

  test("of a path at each commit, which becomes a part of its version", async () => {
    const { release } = await onlyRelease(pathWith("reconcileStrategy: Revision"));
    expect(release.adopter?.extendsVersion).toBe(true);
  });

  test("of a path with files of values, before the values of the release", async () => {
    const more = "charts/prod.yaml, ./charts/last.yaml";
    const files = pathWith(`valuesFiles: [charts/cilium/values.yaml, ${more}]`);
    const { release } = await onlyRelease(files);
    expect(JSON.parse(release.values)).toMatchObject({
      operator: { replicas: 1, extra: "prod" },
      debug: true,
    });
    expect(release.adopter?.extendsVersion).toBe(true);
    // They must be committed too.
    expect((await reading(files)).source?.paths).toEqual(
      expect.arrayContaining(["charts/prod.yaml", "charts/last.yaml"]),
    );
  });

  test("files of values that Flux would read otherwise, or not at all", async () => {
    expect(await refusalOf(reading(pathWith("valuesFiles: [charts/prod.yaml]")))).toMatch(
      /release\.yaml:11 .*valuesFiles does not begin with charts\/cilium\/values\.yaml/,
    );
    const missing = "valuesFiles: [charts/cilium/values.yaml, charts/no.yaml]";
    expect(await refusalOf(reading(pathWith(missing)))).toMatch(/has no file charts\/no\.yaml/);
    const optional = `${missing}\n      ignoreMissingValuesFiles: true`;
    expect((await onlyRelease(pathWith(optional))).release.values).toContain("operator");
  });

  test("are among the paths that must be committed, as the Kustomizations are", async () => {
    const kustomization = (name: string, more: string): string =>
      "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\n" +
      `metadata: { name: ${name}, namespace: flux-system }\n` +
      `spec: { path: ./${name}, sourceRef: { kind: GitRepository, name: flux-system }, ${more} }\n`;
    const { source } = await reading({
      ...path,
      "charts/cilium/Chart.yaml": "name: cilium\nversion: 0.1.0\n",
      "cluster/apps.yaml": kustomization("apps", "components: [../parts]"),
      "cluster/later.yaml": kustomization("later", "suspend: true"),
      "apps/a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: a }\n",
      "parts/kustomization.yaml": "kind: Component\n",
    });
    expect(source?.paths).toEqual(["cluster", "apps", "parts", "charts/cilium"]);
  });

  test("a path without a chart, and one without its dependencies", async () => {
    expect(await refusalOf(reading(path))).toMatch(/release\.yaml:10 .*has no Chart\.yaml/);
    const chart = "name: a\nversion: 1.0.0\ndependencies: [{ name: b }]\n";
    expect(await refusalOf(reading({ ...path, "charts/cilium/Chart.yaml": chart }))).toMatch(
      "the chart's dependencies are not beside it; commit what `helm dependency build",
    );
  });
});

describe("several releases of a seed", () => {
  const named = (name: string, dependsOn = ""): string =>
    RELEASE.replace("name: cilium", `name: ${name}`).replace("spec:\n", `spec:\n${dependsOn}`);

  test("are installed after those that they depend on", async () => {
    const files = {
      "cluster/repository.yaml": REPOSITORY,
      "cluster/b.yaml": named("b", "  dependsOn: [{ name: c }, { name: elsewhere }]\n"),
      "cluster/a.yaml": named("a"),
      "cluster/c.yaml": named("c"),
    };
    const helmReleases = ["a", "b", "c"].map((name) => ({ namespace: "kube-system", name }));
    const { seeds } = await reading(files, { helmReleases });
    expect(seeds[0]?.releases.map(({ release }) => release.releaseName)).toEqual(["a", "c", "b"]);
  });

  test("as the charts of Rook 1.20: operator, CSI drivers, Ceph cluster", async () => {
    const files = {
      "cluster/repository.yaml": REPOSITORY,
      "cluster/a.yaml": named("rook-ceph-cluster", "  dependsOn: [{ name: ceph-csi-drivers }]\n"),
      "cluster/b.yaml": named("ceph-csi-drivers", "  dependsOn: [{ name: rook-ceph }]\n"),
      "cluster/c.yaml": named("rook-ceph"),
    };
    const names = ["rook-ceph-cluster", "ceph-csi-drivers", "rook-ceph"];
    const helmReleases = names.map((name) => ({ namespace: "kube-system", name }));
    const { seeds } = await reading(files, { name: "rookCeph", helmReleases });
    const order = seeds[0]?.releases.map(({ release }) => release.releaseName);
    expect(order).toEqual(names.reverse());
  });
});

test("releases that the site states", async () => {
  const chart = { repository: "oci://ghcr.io/charts/", name: "gitea", version: "12.4.0" };
  const stated = { chart, namespace: "gitea", releaseName: "git", values: { b: [1], a: null } };
  const model: GitOpsModel = {
    branch: "main",
    settings: {},
    seeds: [
      { name: "gitea", helmReleases: [], releases: [stated], timeoutSeconds: 60, node: "kw1" },
    ],
  };
  expect(await readGitOpsInProgram(model, new Map())).toEqual({
    seeds: [
      {
        name: "gitea",
        timeoutSeconds: 60,
        node: "kw1",
        releases: [
          {
            release: {
              releaseName: "git",
              namespace: "gitea",
              storageNamespace: "gitea",
              chart: { kind: "oci", url: "oci://ghcr.io/charts/gitea", version: "12.4.0" },
              values: '{"a":null,"b":[1]}',
            },
            isSecret: false,
            dependsOn: [],
          },
        ],
      },
    ],
  });
});

test("the path of the root Kustomization starts at the root of the repository", async () => {
  const { repository } = await reading(FILES);
  expect(repository).toEqual({ directory: lastRoot(), path: "cluster" });
  const tree = { directory: join(checkout, "templates/site/gitops"), path: "clusters/prod" };
  expect(locateTreeRepository(tree)).toEqual({
    directory: checkout,
    path: "templates/site/gitops/clusters/prod",
  });
});
