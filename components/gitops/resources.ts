/**
 * The resource classes of what runs in the cluster. components/resources.ts has the others, and
 * says what holds for all of them.
 */
import type { ChartLogin, HelmAction, SeedAdopter, SeedChart } from "../../contract/gitops";
import * as pulumi from "../sdk/pulumi";
import { Managed } from "../resources";

/** Object in the cluster -> who changes it: `pulumi`, or a controller and its object. */
export type Writers = Record<string, string>;

/** A resource that sees who changes what. */
export interface Writing extends pulumi.Resource {
  readonly writers: pulumi.Output<Writers>;
}

export interface ClusterApiArgs {
  /** Name of the cluster. */
  cluster: pulumi.Input<string>;
  /** Where clients reach the API: address or DNS name. */
  endpoint: pulumi.Input<string>;
  caFingerprint: pulumi.Input<string>;
}

/** The API as this machine reaches it. Objects of @pulumi/kubernetes depend on it. */
export class ClusterApi extends Managed {
  constructor(name: string, args: ClusterApiArgs, opts?: pulumi.CustomResourceOptions) {
    super("microvm:index:ClusterApi", name, { ...args }, opts);
  }
}

export interface GitSeedArgs {
  /** Absolute path of a directory in the repository. */
  directory: pulumi.Input<string>;
  commit: pulumi.Input<string>;
  /** The tree of the commit. */
  content: pulumi.Input<string>;
  branch: pulumi.Input<string>;
  /** OWNER/NAME */
  repository: pulumi.Input<string>;
  /** Namespace of the Git server. */
  namespace: pulumi.Input<string>;
  service: pulumi.Input<string>;
  port: pulumi.Input<number>;
  /** The node that runs the Git server. */
  node: pulumi.Input<string>;
  user: pulumi.Input<string>;
  password: pulumi.Input<string>;
  /**
   * API paths of Flux's own objects that the root Kustomization does not apply in this commit.
   * Absent: unknown.
   */
  notApplied?: pulumi.Input<string[]> | undefined;
  /** Whether Pulumi makes Flux follow the branch. */
  managesFlux: pulumi.Input<boolean>;
}

/** The user's repository as a branch of the Git server in the cluster. */
export class GitSeed extends Managed {
  /** The last commit of the site that the branch contained. */
  declare readonly seeded: pulumi.Output<string>;

  constructor(name: string, args: GitSeedArgs, opts?: pulumi.CustomResourceOptions) {
    const password = pulumi.secret(args.password);
    super("microvm:index:GitSeed", name, { ...args, password, seeded: undefined }, opts);
  }
}

export interface FluxControllersArgs {
  namespace: pulumi.Input<string>;
  /** Absolute path of the file. */
  manifests: pulumi.Input<string>;
  /** SHA-256 of the file. */
  digest: pulumi.Input<string>;
  caFingerprint: pulumi.Input<string>;
}

/** Flux's controllers and kinds, until Flux applies them itself. */
export class FluxControllers extends Managed implements Writing {
  declare readonly writers: pulumi.Output<Writers>;

  constructor(name: string, args: FluxControllersArgs, opts?: pulumi.CustomResourceOptions) {
    super("microvm:index:FluxControllers", name, { ...args, writers: undefined }, opts);
  }
}

export interface FluxHandOverArgs {
  namespace: pulumi.Input<string>;
  gitRepository: pulumi.Input<string>;
  kustomization: pulumi.Input<string>;
  /** The commit that was pushed. */
  revision: pulumi.Input<string>;
}

/** Flux has applied what was pushed. */
export class FluxHandOver extends Managed implements Writing {
  declare readonly writers: pulumi.Output<Writers>;

  constructor(name: string, args: FluxHandOverArgs, opts?: pulumi.CustomResourceOptions) {
    super("microvm:index:FluxHandOver", name, { ...args, writers: undefined }, opts);
  }
}

/** What must be so before what depends on a seed. */
export interface SeedGate {
  /** Its workloads are ready. Default: true. */
  workloads?: boolean;
  /** All nodes are Ready. */
  nodes?: boolean;
  /** `PLURAL.GROUP` */
  crds?: string[];
  defaultStorageClass?: boolean;
  cephCluster?: { namespace: string; name: string; osds: number };
}

export interface SeedArgs {
  /** Name of the cluster. */
  cluster: pulumi.Input<string>;
  releaseName: pulumi.Input<string>;
  /** Namespace of the release's objects. */
  namespace: pulumi.Input<string>;
  /** Namespace of Helm's records. Equals `namespace`. */
  storageNamespace: pulumi.Input<string>;
  chart: pulumi.Input<SeedChart>;
  /** Login to the chart's source. Secret. */
  login?: pulumi.Input<ChartLogin> | undefined;
  /** JSON. Secret if a part of it is. */
  values: pulumi.Input<string>;
  /** JSON. More values of the first installation, which the release keeps. */
  firstValues?: pulumi.Input<string> | undefined;
  /** Actions for which Helm runs no hooks. Absent: none. */
  withoutHooks?: pulumi.Input<HelmAction[]> | undefined;
  /** The HelmRelease that takes it over. Absent: none. */
  adopter?: pulumi.Input<SeedAdopter> | undefined;
  /** pulumi: it stays with Pulumi. */
  owner: pulumi.Input<"flux" | "pulumi">;
  gate?: pulumi.Input<SeedGate> | undefined;
  timeoutSeconds?: pulumi.Input<number> | undefined;
}

/** A Helm release that is installed once. Flux manages it as soon as its HelmRelease exists. */
export class Seed extends Managed implements Writing {
  declare readonly owner: pulumi.Output<"flux" | "pulumi">;
  declare readonly adopted: pulumi.Output<boolean>;
  declare readonly restarted: pulumi.Output<string[]>;
  declare readonly writers: pulumi.Output<Writers>;

  constructor(name: string, args: SeedArgs, opts?: pulumi.CustomResourceOptions) {
    const login = args.login && { login: pulumi.secret(args.login) };
    const outputs = { adopted: undefined, restarted: undefined, writers: undefined };
    super("microvm:index:Seed", name, { ...args, ...login, ...outputs }, opts);
  }
}
