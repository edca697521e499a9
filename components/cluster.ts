/**
 * The k0s cluster of a site: founded after the VMs of its controllers have started. Its members
 * follow: controllers, then workers. The provider decides when each one changes. A destroy ends the
 * whole cluster, so members do not leave it one by one.
 */
import { isController, isWorker, formatTaint } from "../src/contract/names";
import * as pulumi from "./sdk/pulumi";
import type { ClusterModel, VmModel } from "../src/site/model";
import { nodeLabels } from "../src/site/vm/nodeLabels";
import { endAfterMachinesIfAsked } from "../src/recovery/components";
import { k0sDataVolumes, withFingerprintColons } from "./providerInputs";
import type { MicroVm } from "./microVm";
import { dependencyOrFail, ifRegistered } from "./sdk/registration";
import { K0sCluster, K0sNode } from "./resources";
import type { K0sMember, PlannedMember } from "./resources";
import type { FlakeOutput } from "../src/evaluation/evaluate";
import type { HypervisorHost } from "./hypervisorHost";
import { renameAliases } from "./sdk/options";
import { buildVmInputs } from "./vmInputs";
import { requireSystem } from "../src/evaluation/evaluate";
import { COMPONENT_PREFIX } from "../src/contract/components";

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
const CLUSTER = "cluster";

/** The k0s cluster with its members, from `site.getCluster()`. Its add-ons are not part of it. */
export class Cluster extends pulumi.ComponentResource {
  /** The stack output `cluster`. */
  readonly output: pulumi.Output<ClusterOutput>;
  /** The administrator's login. Secret. Undefined if the cluster has failed in this run. */
  readonly kubeconfig: pulumi.Output<string | undefined>;
  /** The cluster as a whole. It exists before the workers join. */
  readonly resource: K0sCluster;
  /** The members that have joined, for `dependsOn`. */
  readonly members: Promise<K0sNode>[];
  /** The members by the name of their VM. */
  readonly nodes: ReadonlyMap<string, K0sNode>;

  /** @internal */
  constructor(args: ClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    super(`${COMPONENT_PREFIX}Cluster`, CLUSTER, {}, opts);
    const { name, endpoint } = args.cluster;
    const cluster = this.cluster(args);
    this.resource = cluster;
    this.nodes = registerNodes({ ...args, parent: this, resource: cluster });
    for (const [vm, node] of this.nodes) args.machines.get(vm)?.setNode(node);
    this.members = joined(this.nodes);
    this.output = ifRegistered(cluster.caFingerprint).apply((caFingerprint): ClusterOutput => {
      return { name, endpoint, ...(caFingerprint !== undefined && { caFingerprint }) };
    });
    this.kubeconfig = pulumi.secret(ifRegistered(cluster.kubeconfig));
    this.registerOutputs({ output: this.output });
  }

  private cluster({ cluster, members, built, machines }: ClusterArgs): K0sCluster {
    const { podNetwork, serviceNetwork, nodeLocalLoadBalancing, caFingerprint } = cluster;
    const both = (ipv4: string, ipv6?: string): string => [ipv4, ipv6 ?? []].flat().join(",");
    return new K0sCluster(
      CLUSTER,
      {
        name: cluster.name,
        endpoint: cluster.endpoint,
        virtualIp: cluster.virtualIp?.address,
        serviceAddresses: cluster.loadBalancer?.range,
        retainVolumes: cluster.retainVolumes === true ? true : undefined,
        needsBackups: cluster.backup === undefined ? undefined : true,
        addressCheck: [...machines.values()]
          .map(({ args }) => args.hypervisor.checks.address)
          .find((mode) => mode === "warn" || mode === "off"),
        sans: cluster.sans,
        podNetwork: both(podNetwork, cluster.dualStack?.podNetwork),
        serviceNetwork: both(serviceNetwork, cluster.dualStack?.serviceNetwork),
        nodeLocalLoadBalancing,
        caFingerprint:
          caFingerprint === undefined ? undefined : withFingerprintColons(caFingerprint),
        maxUnavailable: cluster.maxUnavailable,
        members: Object.fromEntries(
          members.flatMap((vm) => {
            const member = plannedMember(vm, built);
            return member === undefined ? [] : [[vm.name, member]];
          }),
        ),
        taints: taintsOf(members),
        dataVolumes: k0sDataVolumes(members),
      },
      {
        parent: this,
        dependsOn: endAfterMachinesIfAsked(machines.values()).then<pulumi.Resource[]>(() =>
          controllersOf(members, machines),
        ),
      },
    );
  }
}

/** Undefined if no member has any. */
function taintsOf(members: VmModel[]): Record<string, string[]> | undefined {
  const tainted = members.filter(({ taints }) => taints.length > 0);
  if (tainted.length === 0) return undefined;
  return Object.fromEntries(tainted.map(({ name, taints }) => [name, taints.map(formatTaint)]));
}

/** Resolves to the VMs of the controllers after they have started. */
function controllersOf(
  members: VmModel[],
  machines: ReadonlyMap<string, MicroVm>,
): Promise<pulumi.Resource[]> {
  const controllers = members.filter(({ role }) => isController(role));
  return Promise.all(controllers.flatMap(({ name }) => machines.get(name)?.started ?? []));
}

export interface ClusterArgs {
  cluster: ClusterModel;
  /** The VMs with a role. */
  members: VmModel[];
  built: FlakeOutput;
  /** The registered VMs of the site. */
  machines: ReadonlyMap<string, MicroVm>;
  hosts: ReadonlyMap<string, HypervisorHost>;
}

interface NodesArgs extends ClusterArgs {
  parent: pulumi.Resource;
  resource: K0sCluster;
}

type Dependencies = Promise<pulumi.Resource>[];

/** VM -> its member. */
function registerNodes(args: NodesArgs): Map<string, K0sNode> {
  const cluster = dependencyOrFail(args.resource, `The cluster ${args.cluster.name}`);
  const register = (vms: readonly VmModel[], after: Dependencies): [string, K0sNode][] =>
    vms.flatMap((vm): [string, K0sNode][] => {
      const node = registerNode(args, vm, after);
      return node === undefined ? [] : [[vm.name, node]];
    });
  const controllers = register(
    args.members.filter(({ role }) => isController(role)),
    [cluster],
  );
  const workers = register(
    args.members.filter(({ role }) => !isController(role)),
    [cluster, ...joined(controllers)],
  );
  return new Map([...controllers, ...workers]);
}

/** For `dependsOn`. Each rejects if it has failed. */
function joined(nodes: Iterable<[string, K0sNode]>): Promise<K0sNode>[] {
  return [...nodes].map(([name, node]) => dependencyOrFail(node, `The member ${name}`));
}

function registerNode(args: NodesArgs, vm: VmModel, after: Dependencies): K0sNode | undefined {
  const { cluster, built, machines, hosts, parent, resource } = args;
  const member = memberOf(vm, built);
  const machine = machines.get(vm.name);
  const host = hosts.get(vm.hypervisor);
  if (member === undefined || machine === undefined || host === undefined) return undefined;
  const { host: hypervisor, address, role, closure, k0sUnit, k0sVersion } = member;
  return new K0sNode(
    vm.name,
    {
      host: hypervisor,
      address,
      role,
      closure,
      k0sUnit,
      k0sVersion,
      nameservers: isWorker(role) ? vm.nameservers : undefined,
      mounts: isWorker(role) ? mountSources(vm) : undefined,
      renamedFrom: vm.renamedFrom,
      movedFrom: vm.movedFrom,
      machineId: host.machineId,
      name: vm.name,
      hostName: vm.hostName,
      cluster: cluster.name,
      labels: nodeLabels(vm),
      taints: vm.taints.map(formatTaint),
      vm: { ...buildVmInputs(machine.args), startTimeoutSeconds: vm.startTimeoutSeconds },
      imported: vm.import ? true : undefined,
    },
    {
      parent,
      dependsOn: neededBy(machine, after),
      deletedWith: resource,
      ...renameAliases(vm.renamedFrom),
    },
  );
}

function mountSources({ volumes, shares }: VmModel): Record<string, string> {
  const mounts = Object.fromEntries(shares.map(({ mountPoint, source }) => [mountPoint, source]));
  for (const { mountPoint, image } of volumes) {
    if (mountPoint !== undefined) mounts[mountPoint] = image;
  }
  return mounts;
}

/**
 * The VM and its volumes. If a volume leaves the site together with the role, it must be removed
 * after the VM has changed.
 */
async function neededBy(machine: MicroVm, after: Dependencies): Promise<pulumi.Resource[]> {
  const made = await Promise.all([machine.started, ...after]);
  return [...made, ...machine.volumes];
}

/** The VM as a member. Undefined without a role; with one, the evaluation requires `k0s`. */
function memberOf(vm: VmModel, { machines }: FlakeOutput): K0sMember | undefined {
  const { name, role, hypervisor: host, ip: address, restart, running } = vm;
  const { toplevel, k0s, hardware } = requireSystem(machines, name);
  if (role === undefined || k0s === undefined) return undefined;
  const runs = { closure: toplevel.outPath, k0sUnit: k0s.unit, k0sVersion: k0s.version };
  const updatePolicy = vm.updatePolicy === "live" ? undefined : vm.updatePolicy;
  return { host, address, role, ...runs, hardware, restart, running, updatePolicy };
}

/** The member as the cluster plans it: an imported VM does not change. */
function plannedMember(vm: VmModel, built: FlakeOutput): PlannedMember | undefined {
  const member = memberOf(vm, built);
  if (member === undefined || !vm.import) return member;
  const { host, address, role } = member;
  return { host, address, role };
}
