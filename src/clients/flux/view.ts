/** All objects of Flux in the cluster, read with one list call for each kind. */
import { posix } from "node:path";
import { HELM_RELEASES_PATH } from "../helm/helmReleases";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import { KUSTOMIZATIONS_PATH, fluxObjectSchema } from "./fluxObjects";
import type { FluxObject } from "./fluxObjects";

const source = (plural: string, word: string) => ({
  path: `/apis/source.toolkit.fluxcd.io/v1/${plural}`,
  words: `source ${word}`,
  controller: "source-controller",
});

/** Causes come before their effects. `words`: the kind in the commands of `flux`. */
export const FLUX_KIND_TABLE = {
  GitRepository: source("gitrepositories", "git"),
  OCIRepository: source("ocirepositories", "oci"),
  Bucket: source("buckets", "bucket"),
  HelmRepository: source("helmrepositories", "helm"),
  HelmChart: source("helmcharts", "chart"),
  HelmRelease: { path: HELM_RELEASES_PATH, words: "helmrelease", controller: "helm-controller" },
  Kustomization: {
    path: KUSTOMIZATIONS_PATH,
    words: "kustomization",
    controller: "kustomize-controller",
  },
};
export type FluxKind = keyof typeof FLUX_KIND_TABLE;
const isKind = (kind: string): kind is FluxKind => Object.hasOwn(FLUX_KIND_TABLE, kind);

export type Part = FluxObject & { kind: FluxKind };

/** By `KIND NAMESPACE/NAME`. */
export type FluxView = ReadonlyMap<string, Part>;

export const fluxObjectTitle = ({ kind, metadata }: Part): string =>
  `${kind} ${metadata.namespace}/${metadata.name}`;

export const indexFluxObjects = (parts: readonly Part[]): FluxView =>
  new Map(parts.map((part) => [fluxObjectTitle(part), part]));

/** The title of what a Kustomization reads. */
export const sourceTitle = ({ metadata, spec: { sourceRef } }: Part): string =>
  `${sourceRef.kind} ${sourceRef.namespace || metadata.namespace}/${sourceRef.name}`;

/** `./a/b/` -> `a/b`. */
export const bareRepoPath = (path: string): string => posix.resolve("/", path).slice(1);

/**
 * The title of the GitRepository from which Flux applies this path. Undefined if there is none, or
 * if several sources have that path.
 */
export function gitRepositoryForPath(view: FluxView, path: string): string | undefined {
  const roots = [...view.values()].filter(
    ({ kind, spec }) => kind === "Kustomization" && bareRepoPath(spec.path) === bareRepoPath(path),
  );
  const [source, other] = new Set(roots.map(sourceTitle));
  return other === undefined && source?.startsWith("GitRepository ") ? source : undefined;
}

/** Lists the objects of these kinds in all namespaces. Default: all kinds of Flux. */
export async function readFlux(
  api: ObjectApi,
  kinds: readonly FluxKind[] = Object.keys(FLUX_KIND_TABLE).filter(isKind),
): Promise<FluxView> {
  const lists = kinds.map(async (kind) => {
    const found = await api.list(FLUX_KIND_TABLE[kind].path, { limit: "500" });
    return found.map((one) => ({ ...fluxObjectSchema.parse(one), kind }));
  });
  return indexFluxObjects((await Promise.all(lists)).flat());
}

export const listFluxDeployments = (api: ObjectApi): Promise<KubeObject[]> =>
  api.list("/apis/apps/v1/deployments", { labelSelector: "app.kubernetes.io/part-of=flux" });
