/**
 * Finds members of etcd. Members without a vote have no EtcdMember object, so this asks a
 * controller.
 */
import { k0sLogRemedy } from "../../../base/remedies";
import { isController } from "../../../contract/names";
import type { MemberAccess } from "../../rollout/gate";
import type { K0sState } from "../../../clients/k0s/observed";
import { ProviderError } from "../../../base/errors";
import type { Call } from "../../../clients/host/operation";
import { listedOf } from "./state";
import type { Inputs } from "./state";

/** How often to ask for the list. It has a short time limit, and the controller may be busy. */
const MOST_LISTS = 3;
/**
 * The remedy if k0s on the leader hangs. Raft can drop a promotion without an answer, and k0s waits
 * for that answer without a limit. Until k0s restarts there, no controller gets its vote or leaves.
 */
export const STUCK_ETCD_REMEDY = "restart k0s on the other controllers, one at a time.";

/**
 * Whether etcd has the member. Its EtcdMember object appears only when it votes, but other
 * controllers list it from the beginning.
 */
export async function isInEtcd(
  call: Call,
  cluster: MemberAccess,
  wanted: Pick<Inputs, "name" | "hostName" | "address" | "role">,
  observed: K0sState,
): Promise<boolean> {
  const { name, address, role } = wanted;
  if (listedOf(wanted, observed).etcd?.isJoined === true) return true;
  if (!isController(role)) return false;
  const survivor = await cluster.survivor(call, name);
  for (let count = 0; count < MOST_LISTS; count++) {
    const { etcdMembers } = await survivor.readAgain(call);
    if (etcdMembers === undefined) continue;
    return Object.values(etcdMembers).some((url) => url.startsWith(`https://${address}:`));
  }
  // An error and not `false`, because the data of a member that is not listed is set aside.
  throw new ProviderError(
    "operation",
    `${name}: k0s on ${survivor.name} did not list the members of etcd in time`,
    `Run up again. ${k0sLogRemedy(survivor.name)}`,
  );
}
