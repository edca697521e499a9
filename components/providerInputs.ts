/** The provider's configuration for a site. Pure, so that the CLI needs no SDK for it. */
import { recoverabilityInput } from "../src/contract/lifetime";
import { K0S_DATA_DIRECTORY, ROLES_WITHOUT_CLUSTER } from "../src/contract/names";
import type { ClusterConfig, HostConfig } from "../src/contract/resources/config";
import { clusterBackupRecipients } from "../src/backups/site";
import { giteaPvcInSite } from "../src/pvcs/site";
import type { HypervisorModel, SiteModel, VmModel } from "../src/site/model";
import { siteTraits } from "../src/site/traits";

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
export function clusterJson(model: SiteModel): string | undefined {
  const { cluster, vms } = model;
  if (cluster === undefined) {
    return vms.some(({ role }) => role !== undefined) ? ROLES_WITHOUT_CLUSTER : undefined;
  }
  const { name, endpoint, nodeLocalLoadBalancing, maxUnavailable, drain, backup } = cluster;
  const recipients = clusterBackupRecipients(model);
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
    ...(!siteTraits(model).isRecoverable && recoverabilityInput(false)),
    giteaClaim: giteaPvcInSite(model),
    drain,
    backup: backup && recipients.length > 0 ? { recipients, keep: backup.keep } : undefined,
    ...(cluster.retainVolumes === true && { retainVolumes: true }),
  } satisfies ClusterConfig);
}

/** The input `dataVolumes` of the cluster. */
export const k0sDataVolumes = (
  vms: readonly VmModel[],
): Record<string, { image: string; directory: string }> =>
  Object.fromEntries(vms.flatMap(dataVolumeOf));

/** The volume that is mounted nearest to the data of k0s, as an entry of `dataVolumes`. */
function dataVolumeOf({ name, volumes }: VmModel) {
  const above = volumes.flatMap(({ image, mountPoint }) => {
    const root = mountPoint?.replace(/\/$/, "");
    if (root === undefined || !`${K0S_DATA_DIRECTORY}/`.startsWith(`${root}/`)) return [];
    return { image, directory: K0S_DATA_DIRECTORY.slice(root.length) };
  });
  const [nearest] = above.sort((a, b) => a.directory.length - b.directory.length);
  return nearest === undefined ? [] : [[name, nearest] as const];
}

/** The format of openssl: `AB:CD:...`. */
export function withFingerprintColons(hex: string): string {
  return (hex.toUpperCase().match(/../g) ?? []).join(":");
}
