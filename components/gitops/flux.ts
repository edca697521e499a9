/**
 * Flux: its controllers, the objects that it needs from Pulumi, and the hand-over. Pulumi owns the
 * Secrets, the settings, the GitRepository and the root Kustomization. Everything else belongs to
 * Flux.
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { messageOf } from "../../contract/errors";
import * as pulumi from "../sdk/pulumi";
import { FluxControllers, FluxHandOver } from "./resources";
import type { GitSeed, Writing } from "./resources";
import { KubernetesObject, secretData } from "./kubernetes";
import type { ObjectArgs } from "./kubernetes";
import {
  AGE_SECRET,
  FLUX_NAMESPACE,
  FLUX_SYNC,
  SECRETS,
  SETTINGS,
  rootKustomization,
} from "./tree/pulumiObjects";

const NAME = "flux";

/** Flux applies the Kustomizations that refer to the object as soon as it changes. */
const WATCHED = { labels: { "reconcile.fluxcd.io/watch": "Enabled" } };

export interface FluxArgs {
  /** Absolute path of the manifests of Flux's controllers. */
  manifests: string;
  /** Data of the ConfigMap cluster-settings. */
  settings: Record<string, string>;
  /** Data of the Secret cluster-secrets. */
  secrets?: pulumi.Output<Record<string, string>> | undefined;
  /** Decrypts what SOPS has encrypted in the tree. */
  ageKey?: pulumi.Output<string> | undefined;
  caFingerprint: pulumi.Input<string>;
  /** The repository that Flux fetches, as the cluster reaches it. */
  source: { url: string; branch: string; user: string; password: pulumi.Output<string> };
  /** The directory that Flux applies, relative to the root of the repository. */
  path: string;
  /** Pushes the tree after these resources. */
  push: (...after: pulumi.Resource[]) => GitSeed;
  /** The provider of the plugin `kubernetes`. */
  kubernetes: pulumi.ProviderResource;
  /** The API, and the resources that Flux's pods need. */
  after: pulumi.Input<pulumi.Resource>[];
}

export class Flux extends pulumi.ComponentResource {
  readonly writing: readonly Writing[];

  constructor(args: FluxArgs, opts?: pulumi.ComponentResourceOptions) {
    super("pulumi-microvm:components:Flux", NAME, {}, opts);
    const { manifests, settings, secrets, ageKey, source, path, push, kubernetes, after } = args;
    const { caFingerprint } = args;
    const controllers = new FluxControllers(
      NAME,
      { namespace: FLUX_NAMESPACE, manifests, digest: digestOf(manifests), caFingerprint },
      { parent: this, dependsOn: after },
    );
    // The push comes after the controllers, which refuse a cluster where an earlier Flux could
    // delete objects after a push.
    const seed = push(controllers);
    const object = (name: string, what: ObjectArgs, dependsOn: pulumi.Resource[]) =>
      new KubernetesObject(
        name,
        // `flux bootstrap`, people or a tree may have created this object earlier. No tree contains
        // it now.
        { ...what, isForced: true },
        { parent: this, provider: kubernetes, dependsOn },
      );
    const { user: username, password } = source;
    const needed = [
      objectOf(SETTINGS, { data: settings }),
      ...(secrets === undefined ? [] : [objectOf(SECRETS, secretData(secrets))]),
      ...(ageKey === undefined ? [] : [secretOf(AGE_SECRET, { "age.agekey": ageKey })]),
    ].map((what) => object(what.name, { ...what, ...WATCHED }, [controllers]));
    const login = secretOf(FLUX_SYNC, { username, password });
    const credentials = object(FLUX_SYNC, login, [controllers]);
    const repository = object("git-repository", gitRepository(source), [credentials, seed]);
    const root = rootKustomization(path, ageKey !== undefined);
    const kustomization = object("kustomization", objectOf(root, { spec: root.spec }), [
      repository,
      ...needed,
    ]);
    const handOver = new FluxHandOver(
      NAME,
      {
        namespace: FLUX_NAMESPACE,
        gitRepository: FLUX_SYNC,
        kustomization: FLUX_SYNC,
        revision: seed.seeded,
      },
      { parent: this, dependsOn: [kustomization] },
    );
    // The hand-over reports who changes the GitRepository and the root Kustomization.
    this.writing = [...needed, credentials, controllers, handOver];
    this.registerOutputs();
  }
}

interface ObjectHeader {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace: string };
}

function objectOf({ apiVersion, kind, metadata }: ObjectHeader, content: object): ObjectArgs {
  return { apiVersion, kind, ...metadata, content };
}

function secretOf(name: string, values: Parameters<typeof secretData>[0]): ObjectArgs {
  const metadata = { name, namespace: FLUX_NAMESPACE };
  return objectOf({ apiVersion: "v1", kind: "Secret", metadata }, secretData(values));
}

function gitRepository({ url, branch }: FluxArgs["source"]): ObjectArgs {
  const spec = {
    interval: "1m",
    url,
    ref: { branch },
    secretRef: { name: FLUX_SYNC },
  };
  return {
    apiVersion: "source.toolkit.fluxcd.io/v1",
    kind: "GitRepository",
    name: FLUX_SYNC,
    namespace: FLUX_NAMESPACE,
    content: { spec },
  };
}

function digestOf(file: string): string {
  try {
    return createHash("sha256").update(readFileSync(file)).digest("hex");
  } catch (error) {
    const cause = messageOf(error);
    throw new pulumi.RunError(
      `gitops.flux.manifests cannot be read: ${cause}. Write the file by: flux install --export`,
    );
  }
}
