/** The cluster in the provider's configuration: etcd's port, and the names of its members. Pure. */
import type { ClusterConfig } from "../contract/resources/config";

export const ETCD_PEER_PORT = 2380;

type Members = Pick<ClusterConfig, "members">;

/** The host name of a VM. It is the VM's name in Kubernetes and etcd. */
export const vmHostName = ({ members }: Members, vm: string): string => members[vm]?.hostName ?? vm;

/**
 * Returns a function that maps a host name to the name of its VM in the site. Without such a VM, it
 * returns the host name itself. If another VM has that name, it adds `(not in the site)`.
 */
export function vmNameLookup({ members }: Members): (hostName: string) => string {
  const vms = new Map(Object.entries(members).map(([vm, { hostName = vm }]) => [hostName, vm]));
  const own = (hostName: string): string =>
    members[hostName] === undefined ? hostName : `${hostName} (not in the site)`;
  return (hostName) => vms.get(hostName) ?? own(hostName);
}

export const namedMembers = <T>({
  members,
}: {
  members: Record<string, T>;
}): (T & { name: string })[] =>
  Object.entries(members).map(([name, member]) => ({ ...member, name }));
