/**
 * Kubernetes objects that Pulumi always owns. Each class of @pulumi/kubernetes is loaded at its
 * first use, because it loads the whole index of Pulumi's SDK (components/sdk/pulumi.ts).
 */
import type * as custom from "@pulumi/kubernetes/apiextensions";
import type * as core from "@pulumi/kubernetes/core/v1";
import type * as provider from "@pulumi/kubernetes/provider";
import * as pulumi from "../sdk/pulumi";
import { handled } from "../sdk/managed";
import type { Writing } from "./resources";

/**
 * The time limit of a request. The plugin's default is 32 s. It makes several requests before it
 * gives up, so a preview could take more than a minute if the network drops packets.
 */
const TIMEOUT_SECONDS = 15;

export interface KubernetesProviderArgs {
  /**
   * SHA-256 of the CA. As long as it stays the same, no other change replaces the objects in the
   * cluster.
   */
  caFingerprint: pulumi.Input<string>;
  kubeconfig: pulumi.Input<string>;
}

/**
 * The plugin asks the API once, at the refresh. The engine replaces its process only if an input
 * changes, so the `connection` of `ClusterApi` becomes a comment. While the site stops the API, the
 * plugin gets no server: it would wait for it, or fail at a controller without a quorum.
 */
export function kubeconfigFor(
  kubeconfig: pulumi.Output<string>,
  connection: Promise<string | undefined>,
  isStopped = false,
): pulumi.Output<string> {
  return kubeconfig.apply(async (text) => {
    if (isStopped) return "{}";
    const id = await connection;
    return id === undefined ? text : `${text}# connection ${id}\n`;
  });
}

/**
 * If the API is unreachable, the plugin skips all changes without an error, even in an `up`. Every
 * object therefore depends on `ClusterApi`, which waits for the API.
 */
export function kubernetesProvider(
  name: string,
  { caFingerprint, kubeconfig }: KubernetesProviderArgs,
  opts?: pulumi.ResourceOptions,
): pulumi.ProviderResource {
  const { Provider } = pulumi.load<typeof provider>("@pulumi/kubernetes/provider");
  const args: provider.ProviderArgs = {
    clusterIdentifier: caFingerprint,
    kubeconfig: pulumi.secret(kubeconfig),
    enableServerSideApply: true,
    skipUpdateUnreachable: true,
    deleteUnreachable: false,
    // Without this option, changed data would replace the object.
    enableSecretMutable: true,
    enableConfigMapMutable: true,
    // Repeats an interrupted creation. A field of another manager is still a conflict.
    upsertExistingObjects: true,
    kubeClientSettings: { timeout: TIMEOUT_SECONDS },
  };
  return new Provider(name, args, opts);
}

export interface ObjectArgs {
  apiVersion: string;
  kind: string;
  name: string;
  /** Absent: the kind has no namespaces. */
  namespace?: string;
  labels?: Readonly<Record<string, string>>;
  /** Takes over fields of other managers. Default: false, which makes them a conflict. */
  isForced?: boolean;
  /** `data`, `spec` and so on. */
  content?: object;
}

const ANNOTATIONS = {
  // The name must never change. Otherwise, a repeated creation would conflict with the first one.
  "pulumi.com/patchFieldManager": "pulumi-microvm",
  // Prevents Flux from deleting the object. Flux deletes objects that leave its tree, and
  // everything that a deleted Kustomization has applied. The flux-operator does the same with
  // objects from the `sync` of its FluxInstance.
  "kustomize.toolkit.fluxcd.io/prune": "disabled",
  "fluxcd.controlplane.io/prune": "disabled",
};

const FORCED = { "pulumi.com/patchForce": "true" };

/**
 * Removing this resource does not delete the object. Deleting a namespace or a Kustomization would
 * delete everything in it.
 */
export function kubernetesObject(
  resourceName: string,
  { apiVersion, kind, name, namespace, labels, isForced, content }: ObjectArgs,
  opts: pulumi.CustomResourceOptions,
): Writing {
  const metadata = {
    name,
    ...(namespace !== undefined && { namespace }),
    ...(labels && { labels }),
    annotations: { ...ANNOTATIONS, ...(isForced === true && FORCED) },
  };
  const args = { metadata, ...content };
  const options = pulumi.mergeOptions(opts, { retainOnDelete: true });
  let object: pulumi.Resource;
  if (kind === "Namespace" || kind === "ConfigMap" || kind === "Secret") {
    const Class = pulumi.load<typeof core>("@pulumi/kubernetes/core/v1")[kind];
    object = new Class(resourceName, args, options);
  } else {
    const { CustomResource } = pulumi.load<typeof custom>("@pulumi/kubernetes/apiextensions");
    object = new CustomResource(resourceName, { apiVersion, kind, ...args }, options);
  }
  const path = namespace === undefined ? name : `${namespace}/${name}`;
  const writers = object.urn.apply(() => ({ [`${kind} ${path}`]: "pulumi" }));
  return Object.assign(handled(object), { writers });
}

/** The values of a Secret, which are secret also in the state. */
export function secretData(
  values: pulumi.Input<Readonly<Record<string, pulumi.Input<string>>>>,
): object {
  const encoded = pulumi
    .output(values)
    .apply((texts) =>
      Object.fromEntries(
        Object.entries(texts).map(([key, text]) => [key, Buffer.from(text).toString("base64")]),
      ),
    );
  return { type: "Opaque", data: pulumi.secret(encoded) };
}
