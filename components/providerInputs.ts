/** The provider's configuration for a site. Pure, so that the CLI needs no SDK for it. */
import { ROLES_WITHOUT_CLUSTER } from "../contract/names";
import type { ClusterConfig, HostConfig } from "../contract/resources/config";
import type { HypervisorModel, SiteModel } from "../site/model";

/** The input `hosts` of the provider, as JSON. */
export function providerHostsJson(hypervisors: HypervisorModel[]): string {
  const hosts = hypervisors.map((hypervisor): [string, Omit<HostConfig, "retired">] => {
    const { endpoint, renamedFrom, maintenance, forget } = hypervisor;
    const { parallelism, waitTimeoutSeconds } = hypervisor;
    const limits = { parallelism, waitTimeoutSeconds };
    return [hypervisor.name, { ...endpoint, renamedFrom, maintenance, forget, ...limits }];
  });
  return JSON.stringify(Object.fromEntries(hosts));
}

/** The input `cluster` of the provider, as JSON. */
export function clusterJson({ cluster, vms }: SiteModel): string | undefined {
  if (cluster === undefined) {
    return vms.some(({ role }) => role !== undefined) ? ROLES_WITHOUT_CLUSTER : undefined;
  }
  const { name, endpoint, nodeLocalLoadBalancing, maxUnavailable, drain, backup } = cluster;
  const members = vms.flatMap((vm) => {
    const { role, hypervisor: host, ip: address, hostName, running, movedFrom } = vm;
    if (role === undefined) return [];
    const stops = running ? {} : { running };
    return [[vm.name, { host, address, role, hostName, movedFrom, ...stops }] as const];
  });
  return JSON.stringify({
    name,
    ...(!nodeLocalLoadBalancing && { endpoint }),
    members: Object.fromEntries(members),
    ...(cluster.running === false && { running: false }),
    maxUnavailable,
    drain,
    backup: backup && { recipients: backup.recipients, keep: backup.keep },
    ...(cluster.retainVolumes === true && { retainVolumes: true }),
  } satisfies ClusterConfig);
}
