/**
 * Flux: its controllers, the objects that it needs from Pulumi, and the hand-over. Pulumi owns the
 * Secrets, the settings, the GitRepository and the root Kustomization. Everything else belongs to
 * Flux. If the bootstrap of the tree has one of these objects, the hand-over applies that instead.
 */
import { readFileSync } from "node:fs";
import { sha256 } from "../../src/base/hash";
import { errorText } from "../../src/contract/errors";
import * as pulumi from "../sdk/pulumi";
import { emptyOutputsAfter } from "../sdk/registration";
import { ageSecretName, gitLoginSecretName } from "../../src/gitops/bootstrap/bootstrap";
import type { FluxSetup } from "../../src/gitops/bootstrap/bootstrap";
import type { BootstrapObject } from "../../src/gitops/bootstrap/files";
import { FluxControllers, FluxHandOver } from "./resources";
import type { GitSeed, ResourceWithWriters } from "./resources";
import type { RenamesInput } from "./forecast";
import { kubeSecretData } from "./kubernetes";
import type { KubeObjectArgs } from "./kubernetes";
import type { AppliedKubeObject, KubeObjectRegistrar, ObjectOptions } from "./objects";
import { helmMerge, sortedJson } from "../../src/gitops/tree/json";
import type { JsonMap } from "../../src/gitops/tree/json";
import { dataTexts, isSame, objectLabel } from "../../src/gitops/tree/objects";
import {
  FLUX_NAMESPACE,
  FLUX_SYNC,
  GITEA_ADMIN_SECRET,
  CLUSTER_SECRETS,
  SETTINGS_MAP,
  rootKustomization,
} from "../../src/gitops/tree/pulumiObjects";
import { COMPONENT_PREFIX } from "../../src/contract/components";

const NAME = "flux";

/** Flux applies the Kustomizations that refer to the object as soon as it changes. */
const WATCHED = { labels: { "reconcile.fluxcd.io/watch": "Enabled" } };

export interface FluxArgs {
  /** Absolute path of the manifests of Flux's controllers. */
  manifests: string;
  /** Their SHA-256. Default: of that file. */
  digest?: string | undefined;
  bootstrap?: (FluxSetup & { isRootInTree: boolean }) | undefined;
  /** Data of the ConfigMap cluster-settings. */
  settings: Record<string, pulumi.Input<string>>;
  /** Data of the Secret cluster-secrets. */
  secrets?: pulumi.Output<Record<string, string>> | undefined;
  /** That data has no entries. Default: false. */
  areSecretsEmpty?: boolean | undefined;
  /** Decrypts what SOPS has encrypted in the tree. */
  ageKey?: pulumi.Output<string> | undefined;
  caFingerprint: pulumi.Input<string>;
  /** The repository that Flux fetches, as the cluster reaches it. */
  source: {
    url: string;
    branch: string;
    user: string;
    password: pulumi.Output<string>;
    hasSubmodules: boolean;
  };
  /** The directory that Flux applies, relative to the root of the repository. */
  path: string;
  /** The GitOps tree, relative to the project. */
  tree?: string | undefined;
  /** Pushes the tree after these resources. */
  push: (...after: pulumi.Resource[]) => GitSeed;
  /** As in the inputs of `FluxHandOver`. The push stores their records. */
  renames?: Promise<RenamesInput> | undefined;
  /** The site stops the API. Default: false. */
  isStopped?: boolean | undefined;
  objects: KubeObjectRegistrar;
  /** The API, and the resources that Flux's pods need. */
  after: pulumi.Input<pulumi.Resource>[];
}

/**
 * Flux, from `site.getFlux()`. It is complete when the root Kustomization is ready at the pushed
 * commit. Other Kustomizations and Helm releases may still be at work.
 */
export class FluxComponent extends pulumi.ComponentResource {
  /** The commit that Flux has applied. */
  readonly revision: pulumi.Output<string>;
  readonly #writing: readonly ResourceWithWriters[];
  readonly #handOver: pulumi.Resource;

  /** @internal */
  constructor(args: FluxArgs, opts?: pulumi.ComponentResourceOptions) {
    super(`${COMPONENT_PREFIX}Flux`, NAME, {}, opts);
    const { manifests, settings, secrets, ageKey, source, path, push, objects, after } = args;
    const { caFingerprint, digest = digestOf(manifests), bootstrap } = args;
    const sync = bootstrap?.sync;
    const controllers = new FluxControllers(
      NAME,
      {
        namespace: FLUX_NAMESPACE,
        manifests,
        digest,
        caFingerprint,
        ...(sync && { root: { name: sync.root.name, isInTree: bootstrap.isRootInTree } }),
      },
      { parent: this, dependsOn: after },
    );
    // The push comes after the controllers, which refuse a cluster where an earlier Flux could
    // delete objects after a push.
    const seed = push(controllers);
    const object = (name: string, what: KubeObjectArgs, dependsOn: ObjectOptions["dependsOn"]) =>
      objects.add(
        name,
        // `flux bootstrap`, people or a tree may have created this object earlier. No tree contains
        // it now.
        { ...what, isForced: true },
        { parent: this, dependsOn },
      );
    const { user: username, password } = source;
    // The component Gitea makes its own Secret, with the same entries.
    const stated = (bootstrap?.objects ?? []).filter(
      ({ kind, name, namespace }) =>
        kind !== "Secret" || name !== GITEA_ADMIN_SECRET || namespace !== bootstrap?.giteaNamespace,
    );
    const isOurs = ({ kind, name, namespace = "" }: KubeObjectArgs): boolean =>
      name !== "" && !stated.some((one) => isSame(one, { kind, name, namespace }));
    // The API drops an empty `data`, so the plugin would find a difference in every run.
    const secret = secrets && (args.areSecretsEmpty ? { type: "Opaque" } : kubeSecretData(secrets));
    // A variable can rename a PVC too, so Flux must not get it before the records exist.
    const recorded = Promise.resolve(args.renames).then((some) => (some ? seed : controllers));
    const needed = [
      objectOf(SETTINGS_MAP, { data: settings }),
      ...(secret === undefined ? [] : [objectOf(CLUSTER_SECRETS, secret)]),
      ...(ageKey === undefined ? [] : [secretOf(ageSecretName(sync), { "age.agekey": ageKey })]),
    ]
      .filter(isOurs)
      .map((what) => object(what.name, { ...what, ...WATCHED }, [controllers, recorded]));
    const login = gitLoginSecretName(sync);
    const credentials = [secretOf(login, { username, password })]
      .filter(isOurs)
      .map((what) => object(login, what, [controllers]));
    const ownRoot = (): AppliedKubeObject => {
      const repository = object("git-repository", gitRepository(source), [
        ...whenApplied(credentials),
        seed,
      ]);
      const listed = ageKey === undefined ? bootstrap?.ageSecret : undefined;
      const root = rootKustomization(path, (ageKey ?? listed) !== undefined, listed);
      return object(
        "kustomization",
        objectOf(root, { spec: root.spec }),
        whenApplied([repository, ...needed]),
      );
    };
    const handOver = new FluxHandOver(
      NAME,
      {
        namespace: FLUX_NAMESPACE,
        gitRepository: sync?.source.name ?? FLUX_SYNC,
        kustomization: sync?.root.name ?? FLUX_SYNC,
        revision: seed.seeded,
        tree: args.tree,
        renames: pulumi.output(args.renames),
        ...(args.isStopped && { stopped: true }),
        ...(bootstrap && {
          objects: textsOf(stated.filter(({ isSecret }) => !isSecret)),
          secretObjects: pulumi.secret(textsOf(stated.filter(({ isSecret }) => isSecret))),
        }),
      },
      {
        parent: this,
        dependsOn: sync ? [...whenApplied([...needed, ...credentials]), seed] : [ownRoot().applied],
      },
    );
    // The hand-over reports who changes the GitRepository and the root Kustomization.
    this.#writing = [...needed, ...credentials, controllers, handOver];
    this.#handOver = handOver;
    this.revision = handOver.revision;
    this.registerOutputs(emptyOutputsAfter([handOver]));
  }

  /** @internal The resources that report who changes the objects of Flux. */
  get writing(): readonly ResourceWithWriters[] {
    return this.#writing;
  }

  /** @internal For `dependsOn`: Flux has applied the commit. */
  get handOver(): pulumi.Resource {
    return this.#handOver;
  }
}

const whenApplied = (objects: AppliedKubeObject[]): Promise<pulumi.Resource>[] =>
  objects.map((one) => one.applied);

function textsOf(stated: readonly BootstrapObject[]): Record<string, string> {
  return Object.fromEntries(stated.map((one) => [objectLabel(one), sortedJson(applied(one))]));
}

function applied({ kind, object }: BootstrapObject): JsonMap {
  if (kind !== "Secret" && kind !== "ConfigMap") return object;
  const watched = helmMerge({ metadata: WATCHED }, object);
  if (kind === "ConfigMap") return watched;
  // The API does not remove an entry that leaves stringData.
  const { stringData = {}, ...others } = watched;
  const entries = Object.entries(dataTexts({ kind, stringData }));
  const data = entries.map(([key, text]) => [key, Buffer.from(text).toString("base64")] as const);
  return helmMerge(others, { data: Object.fromEntries(data) });
}

interface ObjectHeader {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace: string };
}

function objectOf({ apiVersion, kind, metadata }: ObjectHeader, content: object): KubeObjectArgs {
  return { apiVersion, kind, ...metadata, content };
}

function secretOf(name: string, values: Parameters<typeof kubeSecretData>[0]): KubeObjectArgs {
  const metadata = { name, namespace: FLUX_NAMESPACE };
  return objectOf({ apiVersion: "v1", kind: "Secret", metadata }, kubeSecretData(values));
}

function gitRepository({ url, branch, hasSubmodules }: FluxArgs["source"]): KubeObjectArgs {
  const spec = {
    interval: "1m",
    url,
    ref: { branch },
    secretRef: { name: FLUX_SYNC },
    ...(hasSubmodules && { recurseSubmodules: true }),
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
    return sha256(readFileSync(file));
  } catch (error) {
    const cause = errorText(error);
    throw new pulumi.RunError(
      `gitops.flux.manifests cannot be read: ${cause}. Write the file by: flux install --export`,
    );
  }
}
