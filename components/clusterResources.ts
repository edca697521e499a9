/**
 * The resource classes of the k0s cluster. components/resources.ts has the rules for all resource
 * classes.
 */
import * as pulumi from "./sdk/pulumi";
import type { UpdatePolicy } from "../contract/changes/effects";
import type { K0sRole } from "../contract/names";
import { Managed } from "./resources";
import type { MemberVm } from "./resources";

/** A member of the cluster. An imported VM keeps what it runs, so it has no further fields. */
export interface ImportedMember {
  host: string;
  /** The guest's IPv4 address. */
  address: string;
  role: K0sRole;
}

/** A member with what it runs. */
export interface K0sMember extends ImportedMember {
  /** Store path of the guest's system. */
  closure: string;
  /** Hash of the k0s unit. */
  k0sUnit: string;
  k0sVersion: string;
  /** Hash of the VMM's configuration. */
  hardware: string;
  restart: string;
  running: boolean;
  /** How its running VM gets a new system. Default: live. */
  updatePolicy?: UpdatePolicy | undefined;
}

export interface K0sClusterArgs {
  name: pulumi.Input<string>;
  /** Where clients reach the API: address or DNS name. */
  endpoint: pulumi.Input<string>;
  sans: pulumi.Input<string[]>;
  podNetwork: pulumi.Input<string>;
  serviceNetwork: pulumi.Input<string>;
  nodeLocalLoadBalancing: pulumi.Input<boolean>;
  /** Takes over the cluster with this CA. Absent: a new cluster is created. */
  caFingerprint?: pulumi.Input<string> | undefined;
  maxUnavailable: pulumi.Input<number>;
  /** VM -> what it runs as a member. */
  members: pulumi.Input<Record<string, pulumi.Input<K0sMember | ImportedMember>>>;
  /** Controller -> the taints with which it registers its node if it creates the cluster. */
  taints?: pulumi.Input<Record<string, string[]>> | undefined;
}

/** A k0s cluster as a whole: created once, or taken over. */
export class K0sCluster extends Managed {
  declare readonly caFingerprint: pulumi.Output<string>;
  declare readonly kubeconfig: pulumi.Output<string>;

  constructor(name: string, args: K0sClusterArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { caFingerprint: undefined, kubeconfig: undefined };
    const secret = { additionalSecretOutputs: ["kubeconfig"] };
    super(
      "microvm:index:K0sCluster",
      name,
      { ...outputs, ...args },
      pulumi.mergeOptions(opts, secret),
    );
  }
}

export interface K0sNodeArgs {
  host: pulumi.Input<string>;
  /** The previous name of its VM, while the site has `renamedFrom`. */
  renamedFrom?: pulumi.Input<string> | undefined;
  machineId: pulumi.Input<string>;
  /** Name of the VM. */
  name: pulumi.Input<string>;
  /** Its name in Kubernetes and etcd. */
  hostName: pulumi.Input<string>;
  /** The guest's IPv4 address. */
  address: pulumi.Input<string>;
  role: pulumi.Input<K0sRole>;
  /** Name of the cluster. */
  cluster: pulumi.Input<string>;
  labels: pulumi.Input<Record<string, string>>;
  /** `key=value:Effect` or `key:Effect`. */
  taints: pulumi.Input<string[]>;
  /** Store path of the guest's system. */
  closure: pulumi.Input<string>;
  /** Hash of the k0s unit. */
  k0sUnit: pulumi.Input<string>;
  k0sVersion: pulumi.Input<string>;
  /** The rest of its VM. */
  vm: pulumi.Input<MemberVm>;
  /** The VM keeps what it runs, and must be a member already. Default: false. */
  imported?: pulumi.Input<boolean> | undefined;
}

/** A member of a k0s cluster: joins it, changes in its turn, and leaves it in order. */
export class K0sNode extends Managed {
  declare readonly running: pulumi.Output<boolean>;
  declare readonly runner: pulumi.Output<string>;
  declare readonly stale: pulumi.Output<boolean>;

  constructor(name: string, args: K0sNodeArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { running: undefined, runner: undefined, stale: undefined };
    super("microvm:index:K0sNode", name, { ...args, ...outputs }, opts);
  }
}
