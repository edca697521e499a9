/** Pieces of trees, and what is read from them. */
import { loadGitOps } from "../../../src/gitops/readGitOps";
import type { GitOpsSecrets, GitOpsInput } from "../../../src/gitops/readGitOps";
import type { TreePrograms } from "../../../src/gitops/tree/commands";
import { withTree } from "../../../src/gitops/tree/tree";
import type { FluxTreeOptions } from "../../../src/gitops/tree/tree";
import type { FluxTree } from "../../../src/gitops/tree/walk";
import { simplePrograms } from "./simpleTree";

const GROUPS: Readonly<Record<string, string>> = {
  Kustomization: "kustomize.toolkit.fluxcd.io/v1",
  GitRepository: "source.toolkit.fluxcd.io/v1",
  OCIRepository: "source.toolkit.fluxcd.io/v1",
  ArtifactGenerator: "source.extensions.fluxcd.io/v1beta1",
  HelmRelease: "helm.toolkit.fluxcd.io/v2",
  ResourceSet: "fluxcd.controlplane.io/v1",
};

export const objectOf = (kind: string, name: string, rest: object = {}): object => ({
  apiVersion: GROUPS[kind] ?? "v1",
  kind,
  metadata: { name, namespace: "flux-system" },
  ...rest,
});

export const yamlOf = (...objects: object[]): string =>
  objects.map((one) => `${JSON.stringify(one)}\n`).join("---\n");

export const configMap = (name: string, data = {}): string =>
  yamlOf(objectOf("ConfigMap", name, { data }));

/** `source`: KIND/NAME */
export function kustomization(
  name: string,
  path: string,
  source = "GitRepository/flux-system",
  more: object = {},
): object {
  const [kind, sourceName] = source.split("/");
  const spec = { path, sourceRef: { kind, name: sourceName }, ...more };
  return objectOf("Kustomization", name, { spec });
}

/** The ConfigMaps that the tree in `cluster` applies, as NAME FILE, and why others are unread. */
export function mapsIn(root: string, settings: FluxTreeOptions = {}, programs = simplePrograms()) {
  const use = ({ objects, unread }: FluxTree) => {
    const all = objects.filter(({ kind, origin }) => kind === "ConfigMap" && origin.file !== "");
    const maps = all.map(({ name, origin }) => `${name} ${origin.file}`);
    return Promise.resolve({ maps, unread: unread.map(({ why }) => why) });
  };
  return withTree(root, "cluster", settings, use, programs);
}

/** The warnings and the error of a site that starts Flux, as `validate` reads it. */
export async function saidAbout(
  directory: string,
  more: Partial<GitOpsInput> = {},
  secrets: GitOpsSecrets = {},
  programs: TreePrograms = simplePrograms(),
): Promise<{ warnings: string[]; error: string }> {
  const warnings: string[] = [];
  const [tree, flux] = [{ directory, path: "cluster" }, { manifests: "flux.yaml" }];
  // A whole model has a branch, and says itself whether it starts Flux.
  const model = {
    tree,
    ...(more.branch === undefined && { flux }),
    branch: "main",
    settings: {},
    seeds: [],
    ...more,
  };
  const reader = { warn: (text: string) => void warnings.push(text), isOffline: true };
  const read = loadGitOps(model, new Map(), secrets, programs, reader);
  return { error: await read.then(() => "", String), warnings };
}
