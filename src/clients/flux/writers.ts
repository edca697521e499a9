/**
 * Finds out who changes an object in the cluster, from the labels that controllers set. Used for
 * the stack output `ownership` and for `pulumi-microvm status`. Pure.
 */
import type { KubeObjectWriters } from "../../contract/resources/fields";
import type { KubeLabels } from "../kube/objects";

export const PULUMI = "pulumi";

/**
 * Prefix of the labels `name` and `namespace`, the controller that sets them, and the kind that
 * they name.
 */
const CONTROLLERS = [
  ["kustomize.toolkit.fluxcd.io", "kustomize-controller", "Kustomization"],
  ["helm.toolkit.fluxcd.io", "helm-controller", "HelmRelease"],
  ["resourceset.fluxcd.controlplane.io", "flux-operator", "ResourceSet"],
  ["fluxcd.controlplane.io", "flux-operator", "FluxInstance"],
] as const;

/**
 * Names the controller of Flux that applies an object, if one does. Example: `kustomize-controller:
 * Kustomization flux-system/apps`.
 */
export function fluxWriterIn(labels: KubeLabels): string | undefined {
  for (const [group, controller, kind] of CONTROLLERS) {
    const name = labels[`${group}/name`];
    const namespace = labels[`${group}/namespace`];
    if (name === undefined) continue;
    return `${controller}: ${kind} ${namespace === undefined ? name : `${namespace}/${name}`}`;
  }
  return undefined;
}

/** The object of Flux that applies an object: `Kustomization flux-system/apps`. */
export const fluxOwnerTitle = (labels: KubeLabels): string | undefined =>
  fluxWriterIn(labels)?.replace(/^\S+ /, "");

/** The controller that a writer names. Undefined if it is none of Flux. */
export function fluxControllerName(writer: string): (typeof CONTROLLERS)[number][1] | undefined {
  const [name] = writer.split(":");
  return CONTROLLERS.find(([, controller]) => controller === name)?.[1];
}

const nameOf = (kind: string, { namespace, name }: { namespace: string; name: string }): string =>
  `${kind} ${namespace}/${name}`;

/** Maps each object to who changes it. `otherwise`: for objects that Flux does not apply. */
export function writersOf(
  kind: string,
  objects: readonly { metadata: { namespace: string; name: string; labels: KubeLabels } }[],
  otherwise = PULUMI,
): KubeObjectWriters {
  return Object.fromEntries(
    objects.map(({ metadata }) => {
      return [nameOf(kind, metadata), fluxWriterIn(metadata.labels) ?? otherwise];
    }),
  );
}

interface Manager {
  namespace: string;
  name: string;
  writer: string;
  isSuspended: boolean;
}

interface ReleaseNames {
  releaseName: string;
  storageNamespace: string;
  /** The HelmRelease in the tree that will take the release over. */
  adopter?: { namespace: string; name: string } | undefined;
}

/** Tells who changes a Helm release and its HelmRelease. `status`: from Helm's record. */
export function helmReleaseWriters(
  { releaseName, storageNamespace, adopter }: ReleaseNames,
  isHandedOver: boolean,
  helmRelease: Manager | undefined,
  status = "deployed",
): KubeObjectWriters {
  const release = nameOf("Helm release", { namespace: storageNamespace, name: releaseName });
  if (helmRelease !== undefined) {
    const name = nameOf("HelmRelease", helmRelease);
    const paused = helmRelease.isSuspended ? " (suspended)" : "";
    const fault = status === "deployed" ? "" : `; the release is ${status}`;
    return { [release]: `helm-controller: ${name}${paused}${fault}`, [name]: helmRelease.writer };
  }
  const now = isHandedOver ? "nobody" : PULUMI;
  if (adopter === undefined) return { [release]: now };
  return { [release]: `${now}, until ${nameOf("HelmRelease", adopter)} exists` };
}
