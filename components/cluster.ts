/** The k0s cluster of a site: founded after the VMs of its controllers have started. */
import { ROLES_WITHOUT_CLUSTER, isController, taintText } from "../contract/names";
import * as pulumi from "./sdk/pulumi";
import type { SiteModel, VmModel } from "../site/model";
import { plannedMember } from "./clusterMember";
import { joined, registerNodes } from "./clusterNodes";
import type { ClusterArgs } from "./clusterNodes";
import type { MicroVm } from "./microVm";
import { ifRegistered } from "./sdk/registration";
import { K0sCluster } from "./clusterResources";
import type { K0sNode } from "./clusterResources";

/**
 * The stack output `cluster`. If the cluster has failed in this run, it contains only the values of
 * the site.
 */
export type ClusterOutput = ClusterAddress & { caFingerprint?: string };

interface ClusterAddress {
  name: string;
  /** Where clients reach the API: address or DNS name. */
  endpoint: string;
}

/** Name of the resource. It is constant, because a stack has at most one cluster. */
export const CLUSTER = "cluster";

export class Cluster extends pulumi.ComponentResource {
  readonly output: pulumi.Output<ClusterOutput>;
  /** Secret. Undefined if the cluster has failed in this run. */
  readonly kubeconfig: pulumi.Output<string | undefined>;
  readonly resource: K0sCluster;
  /** The members that have joined. */
  readonly members: Promise<K0sNode>[];
  /** VM -> its member. */
  readonly nodes: ReadonlyMap<string, K0sNode>;

  constructor(args: ClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    super("pulumi-microvm:components:Cluster", CLUSTER, {}, opts);
    const { name, endpoint } = args.cluster;
    const cluster = this.cluster(args);
    this.resource = cluster;
    this.nodes = registerNodes({ ...args, parent: this, resource: cluster });
    this.members = joined(this.nodes);
    this.output = ifRegistered(cluster.caFingerprint).apply((caFingerprint): ClusterOutput => {
      return { name, endpoint, ...(caFingerprint !== undefined && { caFingerprint }) };
    });
    this.kubeconfig = pulumi.secret(ifRegistered(cluster.kubeconfig));
    this.registerOutputs({ output: this.output });
  }

  private cluster({ cluster, members, built, machines }: ClusterArgs): K0sCluster {
    const { podNetwork, serviceNetwork, nodeLocalLoadBalancing, caFingerprint } = cluster;
    return new K0sCluster(
      CLUSTER,
      {
        name: cluster.name,
        endpoint: cluster.endpoint,
        sans: cluster.sans,
        podNetwork,
        serviceNetwork,
        nodeLocalLoadBalancing,
        caFingerprint: caFingerprint === undefined ? undefined : withColons(caFingerprint),
        maxUnavailable: cluster.maxUnavailable,
        members: Object.fromEntries(
          members.flatMap((vm) => {
            const member = plannedMember(vm, built);
            return member === undefined ? [] : [[vm.name, member]];
          }),
        ),
        taints: taintsOfControllers(members),
      },
      {
        parent: this,
        dependsOn: controllersOf(members, machines),
      },
    );
  }
}

/** Undefined if no controller has any. */
function taintsOfControllers(members: VmModel[]): Record<string, string[]> | undefined {
  const tainted = members.filter(({ role, taints }) => isController(role) && taints.length > 0);
  if (tainted.length === 0) return undefined;
  return Object.fromEntries(tainted.map(({ name, taints }) => [name, taints.map(taintText)]));
}

/** Resolves to the VMs of the controllers after they have started. */
function controllersOf(
  members: VmModel[],
  machines: ReadonlyMap<string, MicroVm>,
): Promise<pulumi.Resource[]> {
  const controllers = members.filter(({ role }) => isController(role));
  return Promise.all(controllers.flatMap(({ name }) => machines.get(name)?.started ?? []));
}

/** The format of openssl: `AB:CD:...`. */
function withColons(hex: string): string {
  return (hex.toUpperCase().match(/../g) ?? []).join(":");
}

/** The input `cluster` of the provider, as JSON. provider/base/clusterConfig.ts parses it. */
export function clusterJson({ cluster, vms }: SiteModel): string | undefined {
  if (cluster === undefined) {
    return vms.some(({ role }) => role !== undefined) ? ROLES_WITHOUT_CLUSTER : undefined;
  }
  const { name, endpoint, nodeLocalLoadBalancing, maxUnavailable, drain, backup } = cluster;
  const members = vms.flatMap((vm) => {
    const { role, hypervisor: host, ip: address, hostName, running } = vm;
    if (role === undefined) return [];
    const stops = running ? {} : { running };
    return [[vm.name, { host, address, role, hostName, ...stops }] as const];
  });
  return JSON.stringify({
    name,
    ...(!nodeLocalLoadBalancing && { endpoint }),
    members: Object.fromEntries(members),
    maxUnavailable,
    drain,
    backup: backup && { recipients: backup.recipients, keep: backup.keep },
  });
}
