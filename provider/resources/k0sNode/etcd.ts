/**
 * Finds members of etcd. Members without a vote have no EtcdMember object, so this asks a
 * controller.
 */
import { isController } from "../../../contract/names";
import type { NodeCluster } from "../../rollout/gate";
import type { ClusterGuest } from "../../clients/k0s/k0sGuest";
import type { Observed } from "../../clients/k0s/observed";
import { ProviderError } from "../../base/errors";
import type { Call } from "../../clients/host/operation";
import { NotYet, poll } from "../../base/wait";
import type { Joining } from "./join";
import { listedOf } from "./state";
import type { Inputs } from "./state";

/** How often to ask for the list. It has a short time limit, and the controller may be busy. */
const MOST_LISTS = 3;
/**
 * How long another new controller may take to get its vote: one minute. k0s usually needs seconds.
 */
const VOTE_ATTEMPTS = 20;
const VOTE_POLL_MS = 3_000;
/**
 * The remedy if k0s on the leader hangs. Raft can drop a promotion without an answer, and k0s waits
 * for that answer without a limit. Until k0s restarts there, no controller gets its vote or leaves.
 */
export const RESTART_OTHERS = "restart k0s on the other controllers, one at a time.";

/**
 * Whether etcd has the member. Its EtcdMember object appears only when it votes, but other
 * controllers list it from the beginning.
 */
export async function isInEtcd(
  call: Call,
  cluster: NodeCluster,
  wanted: Pick<Inputs, "name" | "hostName" | "address" | "role">,
  observed: Observed,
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
    `Run up again. If it persists, check journalctl -u k0s in ${survivor.name}.`,
  );
}

/**
 * Throws if another member still has no vote, because etcd then accepts no new member. k0s would
 * retry until the join times out, and its message would not name the other member.
 */
export async function refuseSecondLearner(
  { call, cluster, wanted, pollMs = VOTE_POLL_MS }: Joining,
  controller: Pick<ClusterGuest, "read" | "readAgain">,
): Promise<void> {
  await poll(
    { signal: call.signal, attempts: VOTE_ATTEMPTS, pauseMs: pollMs },
    async ({ count }) => {
      // This step has just read the list to find out whether the member is in it.
      const k0s = count === 1 ? await controller.read(call) : await controller.readAgain(call);
      const { etcd } = await cluster.observeAgain(call);
      const voters = [...etcd.values()].filter(({ isJoined }) => isJoined);
      // Compares addresses. A name in etcd can have capital letters, but the name of the object
      // cannot.
      const url = Object.values(k0s.etcdMembers ?? {}).find(
        (one) => !voters.some(({ peerAddress }) => one.startsWith(`https://${peerAddress}:`)),
      );
      if (url === undefined) return;
      const members = Object.entries(cluster.config.members);
      const other = members.find(([, { address }]) => url.startsWith(`https://${address}:`));
      const name = other?.[0] ?? url;
      const blocked = new ProviderError(
        "checks",
        `${wanted.name}: etcd accepts no other controller until ${name} has its vote`,
        `Start ${name}, or remove it from the site. If k0s runs there, ${RESTART_OTHERS}`,
      );
      return new NotYet(blocked, () => call.status(`waiting until ${name} votes in etcd`));
    },
  );
}
