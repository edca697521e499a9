/** Kubernetes objects that Pulumi always owns. Each class is loaded at its first use. */
import type * as custom from "@pulumi/kubernetes/apiextensions";
import type * as core from "@pulumi/kubernetes/core/v1";
import type * as provider from "@pulumi/kubernetes/provider";
import * as pulumi from "../sdk/pulumi";
import { readRunSettings } from "../../src/base/runSettings";
import { API_PROBE_NAME } from "../../src/contract/components";
import { OWN_FIELD_MANAGER } from "../../src/contract/names";
import { lastOutputsOfType } from "../sdk/lastState";
import { muteRejections } from "../sdk/managed";
import { withoutCallSite } from "../sdk/callSite";
import { loadPluginSdk } from "../sdk/pluginSdk";
import { knownOutput } from "../sdk/registration";
import type { ResourceWithWriters } from "./resources";

/**
 * The time limit of a request, for a new stack. The plugin takes the API for unreachable unless its
 * whole schema arrives in this time: 300 kB, and more with each add-on.
 */
const TIMEOUT_SECONDS = 120;

/** The plugin's variable for that limit. Without it, a stack keeps the limit that it has. */
export const KUBE_TIMEOUT_ENV = "PULUMI_K8S_CLIENT_TIMEOUT";

/** No request leaves this machine for such a server, and the plugin's warning quotes its name. */
const STOPPED = JSON.stringify({
  clusters: [{ name: "none", cluster: { server: "stopped://the-site-stops-this-cluster" } }],
  contexts: [{ name: "none", context: { cluster: "none" } }],
  "current-context": "none",
});

/** Up to 0.8.0, a stopped cluster got this kubeconfig. A change would show in the preview. */
const FORMERLY_STOPPED = "{}";

/** The settings for our own objects. Those of a user keep the defaults of the plugin. */
const OWN_OBJECT_SETTINGS = {
  deleteUnreachable: false,
  // Without this option, changed data would replace the object.
  enableSecretMutable: true,
  enableConfigMapMutable: true,
  // Repeats an interrupted creation. A field of another manager is still a conflict.
  upsertExistingObjects: true,
};

/** A restored object can have older values, which belong to the field manager of the old state. */
const ADOPTION_SETTINGS = { upsertExistingObjects: true, enablePatchForce: true };

export interface KubernetesProviderArgs {
  /**
   * SHA-256 of the CA. As long as it stays the same, no other change replaces the objects in the
   * cluster.
   */
  caFingerprint: pulumi.Input<string>;
  kubeconfig: pulumi.Input<string>;
  /** The provider is for the resources of the user. */
  isForUser?: boolean;
}

/**
 * The kubeconfig of the plugin `kubernetes`. The plugin asks the API once, and restarts only if an
 * input changes, so the `connection` of `ClusterApi` is added as a comment. While the site stops
 * the API, the plugin gets no server: it would wait, or fail at a controller without a quorum.
 */
export function kubeconfigForPlugin(
  kubeconfig: pulumi.Output<string>,
  connection: Promise<string | undefined>,
  isStopped = false,
): pulumi.Output<string> {
  return kubeconfig.apply(async (text) => {
    if (isStopped) return stoppedKubeconfig();
    const id = await connection;
    return id === undefined ? text : `${text}# connection ${id}\n`;
  });
}

async function stoppedKubeconfig(): Promise<string> {
  const providers = await lastOutputsOfType("pulumi:providers:kubernetes");
  const isFormer = providers.some(({ kubeconfig }) => kubeconfig === FORMERLY_STOPPED);
  return isFormer ? FORMERLY_STOPPED : STOPPED;
}

/**
 * Registers the provider. Without the API, it skips all changes without an error, even in an `up`.
 * So every object depends on `ClusterApi`, which waits for the API, and objects.ts verifies it.
 */
export function kubernetesProvider(
  name: string,
  { caFingerprint, kubeconfig, isForUser = false }: KubernetesProviderArgs,
  opts?: pulumi.ResourceOptions,
): pulumi.ProviderResource {
  const { Provider } = loadPluginSdk<typeof provider>("@pulumi/kubernetes/provider");
  const timeout = statedTimeout();
  const args: provider.ProviderArgs = {
    clusterIdentifier: caFingerprint,
    kubeconfig: pulumi.secret(kubeconfig),
    enableServerSideApply: true,
    // Otherwise, the refresh would fail, and no `up` could bring the API back.
    skipUpdateUnreachable: true,
    ...(!isForUser && OWN_OBJECT_SETTINGS),
    ...(isForUser && readRunSettings().adoptsObjects && ADOPTION_SETTINGS),
    kubeClientSettings: { timeout: timeout ?? TIMEOUT_SECONDS },
  };
  const ignoreChanges = timeout === undefined ? ["kubeClientSettings"] : [];
  return new Provider(name, args, { ...opts, ignoreChanges });
}

function statedTimeout(): number | undefined {
  const text = process.env[KUBE_TIMEOUT_ENV] ?? "";
  if (text === "") return undefined;
  if (/^\d{1,6}$/.test(text)) return Number(text);
  throw new pulumi.RunError(`${KUBE_TIMEOUT_ENV} must be a number of seconds, such as 600`);
}

const CORE_FILES = { Namespace: "namespace", ConfigMap: "configMap", Secret: "secret" };

function coreClass<Kind extends keyof typeof CORE_FILES>(kind: Kind): (typeof core)[Kind] {
  return loadPluginSdk<typeof core>(`@pulumi/kubernetes/core/v1/${CORE_FILES[kind]}`)[kind];
}

/** Lets the plugin read an object. That read stays in the state until the next run. */
export async function reachesApi(options: pulumi.CustomResourceOptions): Promise<boolean> {
  const Namespace = coreClass("Namespace");
  const probe = muteRejections(
    withoutCallSite(() => Namespace.get(API_PROBE_NAME, "kube-system", options)),
  );
  return (await knownOutput(probe.metadata))?.uid !== undefined;
}

export interface KubeObjectArgs {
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
  "pulumi.com/patchFieldManager": OWN_FIELD_MANAGER,
  // Prevents Flux from deleting the object. Flux deletes objects that leave its tree, and
  // everything that a deleted Kustomization has applied. The flux-operator does the same with
  // objects from the `sync` of its FluxInstance.
  "kustomize.toolkit.fluxcd.io/prune": "disabled",
  "fluxcd.controlplane.io/prune": "disabled",
};

/**
 * What each reconciliation changes in an object of Flux: hundreds of lines in `--diff`. Other kinds
 * hide nothing, because the engine prints a hidden path even if it has not changed.
 */
const WRITTEN_BY_FLUX = ["metadata", "status"];

const FORCED = { "pulumi.com/patchForce": "true" };

/** The object as the API gets it. Its content can have outputs. */
export function buildKubeManifest(args: KubeObjectArgs): {
  apiVersion: string;
  kind: string;
  metadata: object;
} {
  const { apiVersion, kind, name, namespace, labels, isForced, content } = args;
  const metadata = {
    name,
    ...(namespace !== undefined && { namespace }),
    ...(labels && { labels }),
    annotations: { ...ANNOTATIONS, ...(isForced === true && FORCED) },
  };
  return { apiVersion, kind, metadata, ...content };
}

/**
 * Registers an object that stays when its resource is removed. Deleting a namespace or a
 * Kustomization would delete everything in it.
 */
export function registerKubeObject(
  resourceName: string,
  stated: KubeObjectArgs,
  opts: pulumi.CustomResourceOptions,
): ResourceWithWriters & pulumi.CustomResource {
  const { name, namespace } = stated;
  const { apiVersion, kind, ...args } = buildKubeManifest(stated);
  const options = pulumi.mergeOptions(opts, {
    retainOnDelete: true,
    // Tools such as `kubectl apply` repeat the values of a Secret in an annotation.
    ...(kind === "Secret" && { additionalSecretOutputs: ["metadata"] }),
  });
  let object: pulumi.CustomResource;
  if (kind === "Namespace" || kind === "ConfigMap" || kind === "Secret") {
    const Class = coreClass(kind);
    object = withoutCallSite(() => new Class(resourceName, args, options));
  } else {
    const file = "@pulumi/kubernetes/apiextensions/customResource";
    const { CustomResource } = loadPluginSdk<typeof custom>(file);
    const quiet = { ...options, hideDiffs: WRITTEN_BY_FLUX };
    object = withoutCallSite(
      () => new CustomResource(resourceName, { apiVersion, kind, ...args }, quiet),
    );
  }
  const path = namespace === undefined ? name : `${namespace}/${name}`;
  const writers = object.urn.apply(() => ({ [`${kind} ${path}`]: "pulumi" }));
  return Object.assign(muteRejections(object), { writers });
}

/** The `type` and `data` of an opaque Secret. The data is in base64, and secret for Pulumi. */
export function kubeSecretData(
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
