/** Which of Flux's own objects the root Kustomization does not apply. */
import { fluxObjectsNotApplied } from "../../../src/gitops/readGitOps";
import { FILES, reading } from "./releaseTree";
import type { Files } from "./releaseTree";
import { removeTrees } from "./simpleTree";

afterAll(removeTrees);

const DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const OF_INSTALL = [
  "/api/v1/namespaces/flux-system",
  `${DEFINITIONS}/kustomizations.kustomize.toolkit.fluxcd.io`,
  `${DEFINITIONS}/helmreleases.helm.toolkit.fluxcd.io`,
  "/apis/apps/v1/namespaces/flux-system/deployments/kustomize-controller",
];
const OF_OPERATOR = [
  `${DEFINITIONS}/fluxinstances.fluxcd.controlplane.io`,
  "/apis/fluxcd.controlplane.io/v1/namespaces/flux-system/fluxinstances/flux",
];

/** As in the output of `flux install --export`. */
const INSTALL = `apiVersion: v1
kind: Namespace
metadata: { name: flux-system }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: kustomizations.kustomize.toolkit.fluxcd.io }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: helmreleases.helm.toolkit.fluxcd.io }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: kustomize-controller, namespace: flux-system }
`;
const OTHER_KUSTOMIZATION = `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: flux, namespace: flux-system }
spec: { path: ./flux, sourceRef: { kind: GitRepository, name: flux-system } }
`;

const excludedBy = (annotation: string): string =>
  INSTALL.replace(
    "name: kustomize-controller,",
    `name: kustomize-controller, annotations: { kustomize.toolkit.fluxcd.io/${annotation} },`,
  );

test.each<[string, Files, string[]]>([
  ["below its path", { "cluster/flux-system/gotk.yaml": INSTALL }, OF_OPERATOR],
  [
    "that it does not reconcile",
    { "cluster/gotk.yaml": excludedBy("reconcile: disabled") },
    OF_OPERATOR,
  ],
  ["that it ignores", { "cluster/gotk.yaml": excludedBy("ssa: Ignore") }, OF_OPERATOR],
  ["outside of its path", { "flux/gotk.yaml": INSTALL }, [...OF_INSTALL, ...OF_OPERATOR]],
  [
    "in another Kustomization",
    { "flux/gotk.yaml": INSTALL, "cluster/flux.yaml": OTHER_KUSTOMIZATION },
    [...OF_INSTALL, ...OF_OPERATOR],
  ],
])("with the manifests of Flux %s", async (_, files, expected) => {
  expect((await reading({ ...FILES, ...files })).notApplied).toEqual(expected);
});

test("is unknown if the root Kustomization cannot be read", () => {
  const unread = { why: "kustomize has failed", isFault: true };
  const notApplied = (kustomization: string): string[] | undefined =>
    fluxObjectsNotApplied({ objects: [], excluded: [], unread: [{ ...unread, kustomization }] });
  expect(notApplied("flux-system/flux-system")).toBeUndefined();
  expect(notApplied("flux-system/apps")).toEqual([...OF_INSTALL, ...OF_OPERATOR]);
});
