/** Looks again at the members that the daily check has found down. */
import { z } from "zod";
import type { WorkerDisks } from "../pvcs/clients";
import type { K0sState } from "../clients/k0s/observed";
import { ONE_PAGE } from "../clients/kube/objectClient";
import type { ObjectApi } from "../clients/kube/objectClient";
import { isWorker } from "../contract/names";

const LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
/** A controller that runs renews its lease several times in this period. */
const LEASE_MS = 5 * 60_000;

const renewed = z.object({ renewTime: z.string() });

/**
 * Returns those of `names` that are up again, have left the cluster, or are down on purpose. It
 * judges as the check does: a node is Ready, and a controller renews its lease.
 */
export async function findMendedMembers(
  objects: ObjectApi,
  cluster: Pick<K0sState, "nodes" | "etcd"> & Pick<WorkerDisks, "members" | "closed">,
  names: readonly string[],
  now: number,
): Promise<string[]> {
  const isVoter = (name: string): boolean => cluster.etcd.get(name)?.isJoined === true;
  const leases = names.some(isVoter) ? await objects.list(LEASES, ONE_PAGE) : [];
  const hasFreshLease = (name: string): boolean => {
    const lease = leases.find(({ metadata }) => metadata.name === `k0s-ctrl-${name}`);
    return now - Date.parse(renewed.safeParse(lease?.spec).data?.renewTime ?? "") < LEASE_MS;
  };
  return names.filter((name) => {
    const [, member] =
      Object.entries(cluster.members).find(
        ([vm, { hostName = vm }]) => hostName.toLowerCase() === name,
      ) ?? [];
    if (member && (member.running === false || cluster.closed(member.host))) return true;
    const needsNode = member !== undefined && isWorker(member.role);
    const isNodeWell = cluster.nodes.get(name)?.isReady ?? !needsNode;
    return isNodeWell && (!isVoter(name) || hasFreshLease(name));
  });
}
