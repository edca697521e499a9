/** HelmReleases that could not adopt a seed, or that cannot be read, with file and line. */
import { treeObjects } from "../../fixtures/gitops-trees/trees";
import { FILES, RELEASE, REPOSITORY, edited, inSpec, reading, refusalOf } from "./releaseTree";
import type { Files } from "./releaseTree";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

afterAll(removeTrees);

const APPS = `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: apps, namespace: flux-system }
spec:
  path: ./apps
  sourceRef: { kind: GitRepository, name: flux-system }
  postBuild: { substituteFrom: [{ kind: Secret, name: cluster-secrets }] }
`;

describe("refused", () => {
  const at = (line: number, what: string): string =>
    `cluster/release.yaml:${line} HelmRelease kube-system/cilium: ${what}`;

  test.each<[string, Files, string]>([
    [
      "records in another namespace",
      inSpec("  targetNamespace: net\n"),
      at(7, "Helm would keep its records in net, where it installs, and Flux in kube-system; so"),
    ],
    [
      "a name that is too long",
      inSpec(`  targetNamespace: net\n  storageNamespace: net\n  releaseName: ${"x".repeat(54)}\n`),
      at(9, "the name of its release has more than 53 characters"),
    ],
    [
      "postRenderers",
      inSpec("  postRenderers:\n    - kustomize: { patches: [] }\n"),
      at(7, "postRenderers change the manifests after Helm has rendered them; set the same"),
    ],
    [
      "another cluster",
      inSpec("  kubeConfig: { secretRef: { name: a } }\n"),
      at(7, "it is for another cluster"),
    ],
    [
      "without CRDs",
      inSpec("  install: { crds: Skip }\n"),
      at(7, "it leaves out the CRDs of the chart"),
    ],
    [
      "applied client-side",
      inSpec("  upgrade:\n    serverSideApply: disabled\n"),
      at(8, "Flux would apply the release client-side"),
    ],
    [
      "an old API",
      edited("fluxcd.io/v2", "fluxcd.io/v2beta2"),
      at(1, "helm.toolkit.fluxcd.io/v2b"),
    ],
    ["no version", edited("      version: 1.19.3\n", ""), at(9, "the chart has no version; set")],
    [
      "files of values",
      edited("      version: 1.19.3\n", "      version: 1.19.3\n      valuesFiles: [a.yaml]\n"),
      at(12, "valuesFiles inside of the chart are not read"),
    ],
    [
      "a source that is not in the tree",
      { "cluster/release.yaml": RELEASE },
      at(12, "HelmRepository kube-system/cilium is not in the tree; add it"),
    ],
    [
      "a bucket",
      edited("kind: HelmRepository", "kind: Bucket"),
      at(13, "charts of kind Bucket cannot be seeded"),
    ],
    [
      "a login that is not in the tree",
      { ...FILES, "cluster/repository.yaml": `${REPOSITORY}  secretRef: { name: login }\n` },
      "cluster/repository.yaml:6 HelmRepository kube-system/cilium: Secret kube-system/login is " +
        "not in the tree; add it, or correct secretRef",
    ],
    [
      "a cloud's login",
      { ...FILES, "cluster/repository.yaml": `${REPOSITORY}  provider: aws\n` },
      "cluster/repository.yaml:6 HelmRepository kube-system/cilium: charts behind a cloud's",
    ],
    [
      "a client certificate",
      {
        ...FILES,
        "cluster/repository.yaml": `${REPOSITORY}  certSecretRef: { name: tls }
---
apiVersion: v1
kind: Secret
metadata: { name: tls, namespace: kube-system }
stringData: { ca.crt: a, tls.crt: b, tls.key: c }
`,
      },
      "cluster/repository.yaml:6 HelmRepository kube-system/cilium: Secret kube-system/tls has a " +
        "client certificate, which seeds do not support; correct certSecretRef, or skip the seed",
    ],
    [
      "a URL with a secret",
      {
        "cluster/flux.yaml": APPS,
        "apps/release.yaml": RELEASE,
        "apps/repository.yaml": REPOSITORY.replace("https://", "https://ops:${PASSWORD}@"),
      },
      "apps/repository.yaml:5 HelmRepository kube-system/cilium: a part of it comes from a Secret",
    ],
  ])("%s", async (_, files, message) => {
    expect(await refusalOf(reading(files))).toMatch(message);
  });

  test("all at once", async () => {
    const files = inSpec("  kubeConfig: {}\n  postRenderers: [{ kustomize: {} }]\n");
    const broken = { "cluster/release.yaml": files["cluster/release.yaml"] ?? "" };
    expect(await refusalOf(reading(broken))).toMatch(
      /postRend.*\n.*another cluster.*\n.*not in the tree/,
    );
  });

  test("only until Flux has the release, with the faults of all seeds", async () => {
    const other = RELEASE.replace("name: cilium", "name: other").replace("Repository", "Nothing");
    const files = { ...inSpec("  postRenderers: [{}]\n"), "cluster/other.yaml": other };
    const names = ["cilium", "other"].map((name) => ({ namespace: "kube-system", name }));
    const { seeds } = await reading(files, { helmReleases: names });
    const releases = seeds.flatMap((seed) => seed.releases.map(({ release }) => release));
    const faults: unknown[] = [
      expect.stringContaining("HelmRelease kube-system/cilium: postRenderers"),
      expect.stringContaining("HelmRelease kube-system/other: charts of kind HelmNothing"),
    ];
    expect(releases.map(({ adopter }) => adopter?.faults)).toEqual([faults, faults]);
  });

  test("in every cluster if Flux would install a second release", async () => {
    const files = inSpec("  targetNamespace: net\n");
    await expect(reading(files)).rejects.toThrow(/cannot be seeded:\n.*storageNamespace: net$/);
    const other = inSpec("  postRenderers: [{}]\n")["cluster/release.yaml"] ?? "";
    const both = { ...files, "cluster/other.yaml": other.replace("name: cilium", "name: other") };
    const names = ["cilium", "other"].map((name) => ({ namespace: "kube-system", name }));
    await expect(reading(both, { helmReleases: names })).rejects.toThrow(
      /storageNamespace: net\nAlso, unless Flux has the release already:\n.*postRenderers/,
    );
  });

  test("a HelmRelease that the tree does not have", async () => {
    const wanted = { helmReleases: [{ namespace: "kube-system", name: "cillium" }] };
    const kustomization =
      "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\n" +
      "metadata: { name: apps, namespace: flux-system }\n" +
      "spec: { suspend: true, sourceRef: { kind: GitRepository, name: flux-system } }\n";
    const files = { ...FILES, "cluster/apps.yaml": kustomization };
    await expect(reading(files, wanted)).rejects.toThrow(
      "gitops.seeds.cilium: the tree has no HelmRelease kube-system/cillium; it has " +
        "kube-system/cilium. These Kustomizations were not read: flux-system/apps " +
        "(it is suspended)",
    );
  });
});

describe("the Secret cluster-secrets, if the stack has no clusterSecrets", () => {
  const config = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${NAME}\n";
  const files = { "cluster/flux.yaml": APPS, "apps/config.yaml": config };
  const read = (tree: Files) => treeObjects(treeOf(tree), "cluster", {}, simplePrograms());

  test("is missing, as for Flux", async () => {
    await expect(read(files)).rejects.toThrow(
      "flux-system/apps: its substituteFrom names Secret flux-system/cluster-secrets, which the " +
        "tree does not have; run pulumi config set --secret --path clusterSecrets.NAME",
    );
  });

  test("can be in the tree", async () => {
    const secret =
      "apiVersion: v1\nkind: Secret\nstringData: { NAME: found }\n" +
      "metadata: { name: cluster-secrets, namespace: flux-system }\n";
    const objects = await read({ ...files, "cluster/secret.yaml": secret });
    expect(objects).toContainEqual(expect.objectContaining({ metadata: { name: "found" } }));
  });
});
