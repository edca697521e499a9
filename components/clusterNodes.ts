/**
 * Registers the members of the cluster: controllers, then workers. The provider decides when each
 * one changes. A destroy ends the whole cluster, so members do not leave it one by one.
 */
import { isController, taintText } from "../contract/names";
import type { ClusterModel, VmModel } from "../site/model";
import { memberOf, nodeLabels } from "./clusterMember";
import type { FlakeOutput } from "./evaluation/evaluate";
import type { HypervisorHost } from "./hypervisorHost";
import type { MicroVm } from "./microVm";
import { aliasesOf } from "./sdk/options";
import * as pulumi from "./sdk/pulumi";
import { dependencyOn } from "./sdk/registration";
import { K0sNode } from "./clusterResources";
import type { K0sCluster } from "./clusterResources";
import { vmInputs } from "./vmInputs";

export interface ClusterArgs {
  cluster: ClusterModel;
  /** The VMs with a role. */
  members: VmModel[];
  built: FlakeOutput;
  /** The registered VMs of the site. */
  machines: ReadonlyMap<string, MicroVm>;
  hosts: ReadonlyMap<string, HypervisorHost>;
}

export interface NodesArgs extends ClusterArgs {
  parent: pulumi.Resource;
  resource: K0sCluster;
}

type Dependencies = Promise<pulumi.Resource>[];

/** VM -> its member. */
export function registerNodes(args: NodesArgs): Map<string, K0sNode> {
  const cluster = dependencyOn(args.resource, `The cluster ${args.cluster.name}`);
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
export function joined(nodes: Iterable<[string, K0sNode]>): Promise<K0sNode>[] {
  return [...nodes].map(([name, node]) => dependencyOn(node, `The member ${name}`));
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
      renamedFrom: vm.renamedFrom,
      machineId: host.machineId,
      name: vm.name,
      hostName: vm.hostName,
      cluster: cluster.name,
      labels: nodeLabels(vm),
      taints: vm.taints.map(taintText),
      vm: { ...vmInputs(machine.args), startTimeoutSeconds: vm.startTimeoutSeconds },
      imported: vm.import ? true : undefined,
    },
    {
      parent,
      dependsOn: neededBy(machine, after),
      deletedWith: resource,
      ...aliasesOf(vm.renamedFrom),
    },
  );
}

/**
 * The VM and its volumes. If a volume leaves the site together with the role, it must be removed
 * after the VM has changed.
 */
async function neededBy(machine: MicroVm, after: Dependencies): Promise<pulumi.Resource[]> {
  const made = await Promise.all([machine.started, ...after]);
  return [...made, ...(machine.volumes ?? [])];
}
