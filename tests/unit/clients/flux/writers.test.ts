/** Who changes an object in the cluster. */
import { fluxWriterIn, helmReleaseWriters, writersOf } from "../../../../src/clients/flux/writers";

test.each([
  ["kustomize.toolkit.fluxcd.io", "kustomize-controller: Kustomization flux-system/apps"],
  ["helm.toolkit.fluxcd.io", "helm-controller: HelmRelease flux-system/apps"],
  ["fluxcd.controlplane.io", "flux-operator: FluxInstance flux-system/apps"],
  ["resourceset.fluxcd.controlplane.io", "flux-operator: ResourceSet flux-system/apps"],
])("labels of %s name the controller and its object", (group, writer) => {
  const labels = { [`${group}/name`]: "apps", [`${group}/namespace`]: "flux-system" };
  expect(fluxWriterIn(labels)).toBe(writer);
});

test("an object without such labels is Pulumi's, or of others", () => {
  const objects = [{ metadata: { namespace: "a", name: "b", labels: { app: "b" } } }];
  expect(writersOf("Deployment", objects)).toEqual({ "Deployment a/b": "pulumi" });
  expect(writersOf("Deployment", objects, "others")).toEqual({ "Deployment a/b": "others" });
});

describe("a Helm release", () => {
  const stated = { releaseName: "cilium", storageNamespace: "kube-system" };
  const adopter = { namespace: "kube-system", name: "cilium" };
  const release = "Helm release kube-system/cilium";

  test("is Pulumi's, with the end of that where the tree has a HelmRelease", () => {
    expect(helmReleaseWriters(stated, false, undefined)).toEqual({ [release]: "pulumi" });
    expect(helmReleaseWriters({ ...stated, adopter }, false, undefined)).toEqual({
      [release]: "pulumi, until HelmRelease kube-system/cilium exists",
    });
  });

  test("is of helm-controller from when its HelmRelease exists", () => {
    const writer = "kustomize-controller: Kustomization flux-system/infrastructure";
    const found = { ...adopter, writer, isSuspended: false };
    expect(helmReleaseWriters({ ...stated, adopter }, true, found)).toEqual({
      [release]: "helm-controller: HelmRelease kube-system/cilium",
      "HelmRelease kube-system/cilium": writer,
    });
    expect(helmReleaseWriters(stated, true, { ...found, isSuspended: true })).toMatchObject({
      [release]: "helm-controller: HelmRelease kube-system/cilium (suspended)",
    });
  });

  test("is nobody's after the hand-over to Flux, until its HelmRelease exists", () => {
    expect(helmReleaseWriters({ ...stated, adopter }, true, undefined)).toEqual({
      [release]: "nobody, until HelmRelease kube-system/cilium exists",
    });
  });
});
