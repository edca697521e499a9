/**
 * Finds out which of Flux's own objects the root Kustomization applies. If one of them leaves the
 * root Kustomization, Flux deletes it, and with it itself or everything that it manages. Pure.
 */
import { FLUX_NAMESPACE, FLUX_SYNC } from "./tree/pulumiObjects";
import { isSame } from "./tree/objects";
import type { ObjectKey } from "./tree/objects";
import type { Tree } from "./tree/walk";

const ROOT = `${FLUX_NAMESPACE}/${FLUX_SYNC}`;

interface FluxObject extends ObjectKey {
  /** In the API. */
  path: string;
}

const definition = (name: string): FluxObject => ({
  kind: "CustomResourceDefinition",
  namespace: "",
  name,
  path: `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`,
});

/** Flux's own objects, from `flux install` or from the flux-operator. */
const FLUX_OBJECTS: readonly FluxObject[] = [
  {
    kind: "Namespace",
    namespace: "",
    name: FLUX_NAMESPACE,
    path: `/api/v1/namespaces/${FLUX_NAMESPACE}`,
  },
  definition("kustomizations.kustomize.toolkit.fluxcd.io"),
  definition("helmreleases.helm.toolkit.fluxcd.io"),
  {
    kind: "Deployment",
    namespace: FLUX_NAMESPACE,
    name: "kustomize-controller",
    path: `/apis/apps/v1/namespaces/${FLUX_NAMESPACE}/deployments/kustomize-controller`,
  },
  definition("fluxinstances.fluxcd.controlplane.io"),
  {
    kind: "FluxInstance",
    namespace: FLUX_NAMESPACE,
    name: "flux",
    path: `/apis/fluxcd.controlplane.io/v1/namespaces/${FLUX_NAMESPACE}/fluxinstances/flux`,
  },
];

/**
 * API paths of the objects that the root Kustomization does not contain. Undefined if it cannot be
 * read. An object that has moved to another Kustomization is among them, because the root one can
 * delete it before the other one applies it.
 */
export function fluxObjectsNotApplied({ objects, excluded, unread }: Tree): string[] | undefined {
  if (unread.some(({ kustomization }) => kustomization === ROOT)) return undefined;
  const applied = objects.filter(({ origin }) => origin.kustomization === ROOT);
  const kept = [...applied, ...excluded];
  const missing = FLUX_OBJECTS.filter((own) => !kept.some((one) => isSame(own, one)));
  return missing.map(({ path }) => path);
}
