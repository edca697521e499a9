/**
 * Kubernetes objects that Pulumi always owns, with the tokens of the plugin `kubernetes`. The
 * classes of @pulumi/kubernetes are not used, because they load the whole index of Pulumi's SDK
 * (components/sdk/pulumi.ts). tests/unit/components/gitops compares the tokens with them.
 */
import * as pulumi from "../sdk/pulumi";
import { Managed } from "../sdk/managed";
import type { Writers } from "../../contract/resources/fields";
import { PLUGIN_VERSION } from "./pluginVersion";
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
 * If the API is unreachable, the plugin skips all changes without an error, even in an `up`. Every
 * object therefore depends on `ClusterApi`, which fails in this case.
 */
export class KubernetesProvider extends pulumi.ProviderResource {
  constructor(
    name: string,
    { caFingerprint, kubeconfig }: KubernetesProviderArgs,
    opts?: pulumi.ResourceOptions,
  ) {
    const on = pulumi.output("true");
    const inputs = {
      clusterIdentifier: caFingerprint,
      kubeconfig: pulumi.secret(kubeconfig),
      enableServerSideApply: on,
      skipUpdateUnreachable: on,
      deleteUnreachable: pulumi.output("false"),
      // Without this option, changed data would replace the object.
      enableSecretMutable: on,
      enableConfigMapMutable: on,
      // Repeats an interrupted creation. A field of another manager is still a conflict.
      upsertExistingObjects: on,
      kubeClientSettings: JSON.stringify({ timeout: TIMEOUT_SECONDS }),
    };
    super("kubernetes", name, inputs, { ...opts, version: PLUGIN_VERSION });
  }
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
export class KubernetesObject extends Managed implements Writing {
  readonly writers: pulumi.Output<Writers>;

  constructor(resourceName: string, args: ObjectArgs, opts: pulumi.CustomResourceOptions) {
    const { apiVersion, kind, name, namespace, labels, isForced, content } = args;
    const metadata = {
      name,
      ...(namespace !== undefined && { namespace }),
      ...(labels && { labels }),
      annotations: { ...ANNOTATIONS, ...(isForced === true && FORCED) },
    };
    super(
      tokenOf(apiVersion, kind),
      resourceName,
      { apiVersion, kind, metadata, ...content },
      pulumi.mergeOptions(opts, { retainOnDelete: true }),
    );
    const path = namespace === undefined ? name : `${namespace}/${name}`;
    this.writers = this.urn.apply(() => ({ [`${kind} ${path}`]: "pulumi" }));
  }
}

/** `v1`, `Secret` -> `kubernetes:core/v1:Secret` */
export function tokenOf(apiVersion: string, kind: string): string {
  return `kubernetes:${apiVersion.includes("/") ? apiVersion : `core/${apiVersion}`}:${kind}`;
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
