/**
 * Installs everything in the cluster, in order: Cilium, storage and Gitea. Then it pushes the tree,
 * and Flux takes over. Rook is installed in parallel. docs/gitops.md explains who owns what.
 *
 * The plugin skips objects without an error if it cannot load the API's schema in time, so `up`
 * verifies each changed object. A renewed kubeconfig shows as an update of these objects.
 */
import { join } from "node:path";
import { sha256 } from "../../src/base/hash";
import { relativeToProject } from "../../src/base/project";
import { pulumiCommand } from "../../src/contract/commands";
import type { AddOnName } from "../../src/contract/gitops";
import * as pulumi from "../sdk/pulumi";
import { ClusterApi, FluxWatch, GitSeed } from "./resources";
import type { PushedSubmodule, Webhook } from "../../src/contract/resources/gitSeed";
import type { KubeObjectWriters } from "../../src/contract/resources/fields";
import type { ResourceWithWriters } from "./resources";
import { dependencyOrFail, ifRegistered, knownOutput } from "../sdk/registration";
import type { AddOnSpec } from "./addOns";
import { Cilium, OpenEbs, RookCeph } from "./addOns";
import { GITEA_USER, Gitea } from "./gitea";
import type { FluxSetup } from "../../src/gitops/bootstrap/bootstrap";
import { FluxComponent } from "./flux";
import type { FluxForecaster, RenamesInput } from "./forecast";
import { kubeconfigForPlugin, kubernetesProvider } from "./kubernetes";
import { KubeObjectRegistrar } from "./objects";
import { kubeApiForResource } from "./clusterAccess";
import type { GitCheckoutState } from "../../src/gitops/repository";
import { dig, sortedJson } from "../../src/gitops/tree/json";
import { COMPONENT_PREFIX } from "../../src/contract/components";
import type { WebService } from "../../src/contract/webServices";

const NAME = "gitops";

/** The state keeps the last push while the API is stopped, so the start finds the new commits. */
const PUSH_WAITS = { ignoreChanges: ["commit", "content", "notApplied", "submodules"] };

/** A seed with the settings that only some seeds have. */
export interface ClusterAddOnSpec extends AddOnSpec {
  osds?: number;
  /** The worker that has the volume. */
  node?: string;
}

/** The user's repository, and the part of it that Flux applies. */
export interface PushedGitOpsTree extends GitCheckoutState {
  /** Absolute path of the tree. */
  directory: string;
  /** What Flux applies, from the root of the repository. */
  path: string;
  branch: string;
  /** OWNER/NAME in Gitea. */
  repository: string;
  /** As in the inputs of `GitSeed`. */
  notApplied?: string[] | undefined;
  /** Absent: Flux does not read them. */
  submodules?: PushedSubmodule[] | undefined;
  webhook?: Webhook | undefined;
}

/** From the stack's secrets. */
export interface ClusterSecrets {
  ageKey?: pulumi.Output<string> | undefined;
  giteaPassword?: pulumi.Output<string> | undefined;
  /** Data of the Secret cluster-secrets. */
  clusterSecrets?: pulumi.Output<Record<string, string>> | undefined;
}

export interface GitOpsArgs {
  cluster: {
    name: string;
    endpoint: string;
    nodeLocalLoadBalancing: boolean;
    retainVolumes?: boolean;
  };
  /** The site stops the API. Default: false. */
  isStopped?: boolean;
  /** The K0sCluster. */
  resource: pulumi.Resource & Record<"caFingerprint" | "kubeconfig", pulumi.Output<string>>;
  /** The members, the reboots and the retention of volumes. All except Cilium wait for them. */
  after: pulumi.Input<pulumi.Resource>[];
  /** VM -> its name in the cluster, for those that have a node. */
  nodes: ReadonlyMap<string, string>;
  seeds: readonly ClusterAddOnSpec[];
  /** Absent: nothing is pushed. */
  tree?: PushedGitOpsTree | undefined;
  /** The tree, if the user installs Flux. */
  watched?: Pick<PushedGitOpsTree, "directory" | "path"> | undefined;
  settings: Record<string, string>;
  /** Path of Flux's manifests in the tree. Absent: Flux is not installed. */
  manifests?: string | undefined;
  /** SHA-256 of the manifests, if they are a directory. */
  manifestsDigest?: string | undefined;
  /** `isRootInTree`: Flux applies the root Kustomization of the bootstrap itself. */
  bootstrap?: (FluxSetup & { isRootInTree: boolean }) | undefined;
  secrets: ClusterSecrets;
  /** `clusterSecrets` is a map without entries. Default: false. */
  areSecretsEmpty?: boolean | undefined;
  /** Absent: nothing says what Flux does with the tree. */
  forecaster?: FluxForecaster | undefined;
}

/** The part of GitOpsArgs that the program reads from the site, the tree and the secrets. */
export type SiteGitOps = Pick<
  GitOpsArgs,
  | "seeds"
  | "tree"
  | "watched"
  | "settings"
  | "manifests"
  | "manifestsDigest"
  | "bootstrap"
  | "secrets"
  | "areSecretsEmpty"
  | "forecaster"
> & {
  /** The stack output of that name. Absent: no Service of the tree asks for it. */
  web?: Record<string, string> | undefined;
  /** The same Services as data. */
  webServices?: WebService[] | undefined;
};

/** The API of the cluster, as this machine reaches it without the hypervisors. */
interface DirectAccess {
  api: ClusterApi;
  objects: KubeObjectRegistrar;
}

/** The add-ons, the push of the GitOps tree, and Flux, from `site.getGitOps()`. */
export class GitOpsComponent extends pulumi.ComponentResource {
  /** Object in the cluster -> who changes it, as this run has observed it. */
  readonly ownership: pulumi.Output<KubeObjectWriters>;
  /** For `dependsOn`: Cilium runs on all members. */
  readonly network: pulumi.Input<pulumi.Resource>[];
  /** Undefined if the site does not install Flux. */
  readonly flux: FluxComponent | undefined;
  // These contain plain secrets. As ordinary properties, they could become stack outputs.
  readonly #args: GitOpsArgs;
  readonly #seeds: ReadonlyMap<AddOnName, ClusterAddOnSpec>;

  /** @internal */
  constructor(args: GitOpsArgs, opts?: pulumi.ComponentResourceOptions) {
    super(`${COMPONENT_PREFIX}GitOps`, NAME, {}, opts);
    const { cluster, resource, after } = args;
    this.#args = args;
    this.#seeds = new Map(args.seeds.map((seed) => [seed.name, seed]));
    const parent = { parent: this };

    const cilium = this.add("cilium", (seed) => {
      return new Cilium({ cluster, seed, after: [resource] }, parent);
    });
    // Nodes need Cilium to become Ready. When all members are Ready, Cilium runs on all of them.
    const network = [...(cilium?.ready ?? []), ...after];
    this.network = network;
    const name = cluster.name;
    const openEbs = this.add("openebs", (seed) => {
      return new OpenEbs({ cluster: name, seed, after: network }, parent);
    });
    const rook = this.add("rookCeph", (seed) => {
      return new RookCeph({ cluster: name, seed, osds: seed.osds, after: network }, parent);
    });
    const storage = [...network, ...(openEbs?.ready ?? [])];
    const server = this.add("gitea", (seed) => {
      const node = args.nodes.get(seed.node ?? "") ?? "";
      const defaultIsCeph = rook?.hasDefaultClass === true;
      const where = { cluster: name, node, storageClass: openEbs?.storageClass, defaultIsCeph };
      const direct = this.directAccess(opts?.parent);
      const gitea = new Gitea(
        { ...where, seed, ...this.account(), ...direct, after: storage },
        parent,
      );
      return { gitea, flux: this.handOver(gitea, direct, network) };
    });
    this.flux = server?.flux;
    const accepted = args.tree ? Promise.resolve(undefined) : this.forecast([resource, ...after]);
    if (args.watched !== undefined) {
      const { directory, path } = args.watched;
      const tree = { tree: relativeToProject(directory), path, isPushed: args.tree !== undefined };
      const renames = accepted.catch(() => undefined);
      new FluxWatch(
        NAME,
        { cluster: name, ...tree, renames: pulumi.output(renames) },
        { ...parent, dependsOn: [resource] },
      );
    }
    const seeds = [cilium, openEbs, rook].flatMap((addOn) => addOn?.seeds ?? []);
    const handedOver = [server?.gitea, server?.flux].flatMap((one) => one?.writing ?? []);
    const ownership = ownershipOf([...seeds, ...handedOver]);
    // With another Git server, no resource fails with the forecast.
    this.ownership = pulumi.output(accepted.then(() => true)).apply(() => ownership);
    this.registerOutputs({ ownership: this.ownership });
  }

  /** Resolves when the forecast is reported, and rejects if it refuses the tree. */
  private async forecast(after: pulumi.Input<pulumi.Resource>[]): Promise<RenamesInput> {
    const { forecaster, isStopped = false, resource } = this.#args;
    if (forecaster === undefined || isStopped) return undefined;
    let renames: RenamesInput;
    await forecaster(this, resource.caFingerprint, after, (found) => {
      renames = found;
    });
    return renames;
  }

  private add<T>(name: AddOnName, make: (seed: ClusterAddOnSpec) => T): T | undefined {
    const seed = this.#seeds.get(name);
    return seed && make(seed);
  }

  /**
   * Connects this machine directly to the API. Only objects of the plugin `kubernetes` need this,
   * because Helm connects through the hypervisors.
   */
  private directAccess(parent: pulumi.Resource | undefined): DirectAccess {
    const { cluster, resource, after } = this.#args;
    const api = new ClusterApi(
      NAME,
      {
        cluster: cluster.name,
        endpoint: cluster.endpoint,
        caFingerprint: resource.caFingerprint,
        digests: digestsOf(this.#args),
        ...(this.#args.isStopped === true && { stopped: true }),
        ...(cluster.retainVolumes === true && { retainsVolumes: true }),
      },
      // A new endpoint is in the certificate of a controller only after its restart.
      { parent: this, dependsOn: [resource, ...after] },
    );
    // The plugin decides once whether it can reach the API: when its provider is registered.
    const ready = dependencyOrFail(api, `The API of ${cluster.name}`);
    // `--exclude` skips this component and `api`, but no providers. So the provider must not refer
    // to them: the engine could not read its state any more. Its inputs refer to K0sCluster, so a
    // new stack can exclude that only if its site has no `gitops` for that run.
    const options = {
      ...(parent && { parent }),
      dependsOn: ready.then(() => []),
      aliases: [{ parent: this }],
    };
    const { caFingerprint } = resource;
    const connection = knownOutput(pulumi.output(api.connection));
    const kubeconfig = kubeconfigForPlugin(resource.kubeconfig, connection, this.#args.isStopped);
    const provider = kubernetesProvider(NAME, { caFingerprint, kubeconfig }, options);
    const access = ready.then(async () => {
      const runs =
        this.#args.isStopped !== true && (await knownOutput(caFingerprint)) !== undefined;
      // A run that does not target `api` goes on without the API.
      const answers = runs && (await knownOutput(api.status)) === "ready";
      return answers ? kubeApiForResource(this) : undefined;
    });
    return { api, objects: new KubeObjectRegistrar(provider, access, connection, parent) };
  }

  private handOver(
    gitea: Gitea,
    { api, objects }: DirectAccess,
    network: pulumi.Input<pulumi.Resource>[],
  ): FluxComponent | undefined {
    const { tree, settings, manifests, secrets, resource, bootstrap, isStopped } = this.#args;
    if (tree === undefined) return undefined;
    const { directory, commit, content, branch, repository, path, notApplied } = tree;
    const { namespace, name: service, port, node } = gitea.service;
    const account = this.account();
    const where = { namespace, service, port, node, branch, repository };
    const managesFlux = manifests !== undefined;
    // The settings and the root Kustomization also change what Flux applies, so they wait too.
    const forecast = this.forecast([api]);
    const accepted = forecast.then(() => api);
    const renames = forecast.catch(() => undefined);
    // The SDK reports it when it registers the dependent resource.
    accepted.catch(() => undefined);
    const push = (...after: pulumi.Input<pulumi.Resource>[]): GitSeed =>
      new GitSeed(
        NAME,
        {
          directory,
          commit,
          content,
          notApplied,
          managesFlux,
          renames: pulumi.output(renames),
          ...where,
          ...account,
          ...besideBranch(tree, bootstrap),
        },
        { parent: this, dependsOn: [...gitea.ready, ...after], ...(isStopped && PUSH_WAITS) },
      );
    if (manifests === undefined) {
      push(accepted);
      return undefined;
    }
    const host = `${service}.${namespace}.svc.cluster.local`;
    const url = `http://${host}:${port}/${repository}.git`;
    return new FluxComponent(
      {
        manifests: join(directory, manifests),
        digest: this.#args.manifestsDigest,
        bootstrap,
        caFingerprint: resource.caFingerprint,
        settings,
        secrets: secrets.clusterSecrets,
        areSecretsEmpty: this.#args.areSecretsEmpty,
        ageKey: secrets.ageKey,
        source: { url, branch, ...account, hasSubmodules: tree.submodules !== undefined },
        path,
        tree: relativeToProject(directory),
        push,
        renames,
        isStopped,
        objects,
        after: [accepted, ...network],
      },
      { parent: this },
    );
  }

  private account(): { user: string; password: pulumi.Output<string> } {
    const { giteaPassword: password } = this.#args.secrets;
    const user = this.#args.bootstrap?.administrator?.user ?? GITEA_USER;
    if (password !== undefined) return { user, password };
    throw new pulumi.RunError(
      "gitops.seeds.gitea needs a password: " +
        pulumiCommand("config set", "--secret giteaPassword"),
    );
  }
}

/** The inputs of `GitSeed` that only some trees need. */
function besideBranch({ submodules, webhook }: PushedGitOpsTree, bootstrap: FluxSetup | undefined) {
  const { root, source } = bootstrap?.sync ?? {};
  return {
    ...(submodules && { submodules }),
    ...(webhook && { webhook: pulumi.secret(webhook) }),
    ...(root && source && { sync: { gitRepository: source.name, kustomization: root.name } }),
    ...(source && dig(source.object, "spec", "secretRef") === undefined && { isPublic: true }),
  };
}

/** Of what only objects of the plugin `kubernetes` contain, by the names that the user knows. */
function digestsOf(args: GitOpsArgs): pulumi.Output<Record<string, string>> {
  const { settings, tree, manifests, secrets } = args;
  const ofFlux = { ...secrets, "gitops.settings": settings, "gitops.path": tree?.path };
  const all: Record<string, pulumi.Input<string | Record<string, string>> | undefined> =
    manifests === undefined ? { giteaPassword: secrets.giteaPassword } : ofFlux;
  const digests = Object.entries(all).map(([name, value]) => {
    const text = pulumi.output(value).apply((known) => sortedJson({ known: known ?? null }));
    return [name, text.apply(sha256)] as const;
  });
  return pulumi.secret(Object.fromEntries(digests));
}

/** Combines the observed owners. A resource that has failed in this run has observed nothing. */
function ownershipOf(resources: readonly ResourceWithWriters[]): pulumi.Output<KubeObjectWriters> {
  const seen = resources.map(({ writers }) => ifRegistered(writers));
  return pulumi
    .all(seen)
    .apply((all) => Object.fromEntries(all.flatMap((writers) => Object.entries(writers ?? {}))));
}
