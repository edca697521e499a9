/**
 * Postpones the change of a VM that loses its role. The VM keeps the system of a member until its
 * `K0sNode` has removed it from the cluster, at the end of the run. See
 * docs/design.md#who-restarts-a-member.
 */
import type { ClusterClient } from "../../../clients/k0s/access";
import { vmNameLookup } from "../../../base/clusterConfig";
import { withKubeErrors } from "../../../clients/kube/failure";
import { hostNameByAddress } from "../../../clients/k0s/observed";
import type { K0sState } from "../../../clients/k0s/observed";
import { ProviderError, isUnanswered } from "../../../base/errors";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { within } from "../../../base/wait";
import type { Limits } from "../../../base/wait";
import type { Context } from "../../lifecycle/resource";
import type { VmSpec, State } from "../vm/state";

/** The time limit for a VM without a recorded cluster. Most of these VMs never had a role. */
const GLANCE_SECONDS = 10;

type Cluster = Pick<ClusterClient, "config" | "observe">;

/**
 * Whether the VM is still a member. A VM that does not run is already dead for the cluster, so it
 * changes at once.
 */
export async function isVmLeaving(
  context: Context,
  wanted: VmSpec,
  state: State | undefined,
): Promise<boolean> {
  const { pool } = context;
  const isMember = state?.running === true && state.member !== "";
  if (wanted.member !== undefined || !isMember || pool.config.cluster === undefined) return false;
  const address = state.address === "" ? wanted.address : state.address;
  return mayBeClusterMember(context, { name: wanted.name, address });
}

/**
 * Whether the cluster lists a member with this address that is not another VM of the site. Also
 * true if no API answers.
 */
export async function mayBeClusterMember(
  context: Context,
  { name, address }: Pick<VmSpec, "name" | "address">,
): Promise<boolean> {
  const cluster = context.pool.cluster();
  const observed = await ask(context, cluster, ANSWER_SECONDS);
  if (observed === undefined) return true;
  const hostName = hostNameByAddress(address, observed);
  if (hostName === undefined) return false;
  const member = vmNameLookup(cluster.config)(hostName);
  return member === name || cluster.config.members[member] === undefined;
}

/**
 * Refuses to stop or remove a VM that votes in etcd but has no recorded `K0sNode`. This happens if
 * the run was killed during its join. Its vote would remain, and two controllers have no quorum
 * without it. The only member of a cluster may be removed, because no vote remains. Such a cluster
 * exists if the run was killed while it created the cluster.
 */
export async function refuseAbandonedEtcdVote(
  call: Limits,
  cluster: Cluster,
  { name, address }: Pick<VmSpec, "name" | "address">,
): Promise<void> {
  if (address === "") return;
  const members = [...((await ask(call, cluster, GLANCE_SECONDS))?.etcd.values() ?? [])];
  const voters = members.filter(({ isJoined }) => isJoined);
  if (voters.length === 1 || !voters.some(({ peerAddress }) => peerAddress === address)) return;
  throw new ProviderError(
    "checks",
    `${name} is a controller of ${cluster.config.name}, and the stack has not recorded that it ` +
      "joined; nothing was changed",
    `Give ${name} its role back, and run up. Then remove the role or the VM.`,
  );
}

/** Undefined if no API answers. */
async function ask(call: Limits, cluster: Cluster, seconds: number): Promise<K0sState | undefined> {
  const { name } = cluster.config;
  try {
    return await withKubeErrors(name, name, () => cluster.observe(within(call, seconds)));
  } catch (error) {
    if (call.signal.aborted || !isUnanswered(error)) throw error;
    return undefined;
  }
}
