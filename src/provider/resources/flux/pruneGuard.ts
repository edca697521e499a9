/**
 * Marks the namespace and the CRDs of Flux, so that Flux never deletes them. Otherwise, a commit
 * that lacks them would delete all Kustomizations and HelmReleases, and with those all apps. The
 * mark is in the cluster, so it also protects against a commit that is pushed without `up`.
 */
import { PAGE_SIZE } from "../../../clients/kube/lists";
import type { KubeObject, ObjectApi } from "../../../clients/kube/objectClient";
import { OWN_FIELD_MANAGER } from "../../../contract/names";

const PRUNE = "kustomize.toolkit.fluxcd.io/prune";
const CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
/** By name, because manifests need not label their CRDs. */
const OF_FLUX = /\.(toolkit\.fluxcd|fluxcd\.controlplane)\.io$/;

/** The API paths of the objects that lack the annotation. A value in the tree counts too. */
export async function listUnguarded(api: ObjectApi, namespace: string): Promise<string[]> {
  const namespacePath = `/api/v1/namespaces/${namespace}`;
  // The flux-operator uninstalls Flux when its FluxInstance goes.
  const instancesPath = `/apis/fluxcd.controlplane.io/v1/namespaces/${namespace}/fluxinstances`;
  const [crds, found, instances] = await Promise.all([
    api.listMetadata(CRDS, { limit: String(PAGE_SIZE) }),
    api.get(namespacePath),
    api.list(instancesPath),
  ]);
  const own = crds.filter(({ metadata }) => OF_FLUX.test(metadata.name));
  return [
    ...unguardedPaths(CRDS, own),
    ...(found !== undefined && isUnguarded(found) ? [namespacePath] : []),
    ...unguardedPaths(instancesPath, instances),
  ];
}

const isUnguarded = ({ metadata }: KubeObject): boolean => !(PRUNE in metadata.annotations);

const unguardedPaths = (list: string, objects: readonly KubeObject[]): string[] =>
  objects.filter(isUnguarded).map(({ metadata }) => `${list}/${metadata.name}`);

/** kustomize-controller removes the fields of `kubectl`, but leaves those of our own manager. */
export async function guardFromPruning(api: ObjectApi, namespace: string): Promise<void> {
  const patch = { metadata: { annotations: { [PRUNE]: "disabled" } } };
  for (const path of await listUnguarded(api, namespace)) {
    await api.patch(`${path}?fieldManager=${OWN_FIELD_MANAGER}`, patch);
  }
}
