/** The end of a start after stop.ts. `MicroVm` has started the VMs, and an API answers. */
import type { Inputs, State } from "../../../contract/resources/k0sCluster";
import { within, endsInTime } from "../../../base/wait";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import type { K0sGuestApi } from "../../../clients/k0s/k0sGuest";
import { isMemberHealthy, isK0sMember } from "../../../clients/k0s/observed";
import { awaitClusterState } from "../../../clients/k0s/waiting";
import { contactGuest, guestOf } from "../../../observation/guests";
import type { Context } from "../../lifecycle/resource";
import { awaitMembersReady } from "../../rollout/disruption";
import type { DisruptedMember, MemberDisruption } from "../../rollout/disruption";
import { isK0sIdle } from "../member/data";
import { startedWithApi } from "./plan";
import { contactableMembers } from "./stop";

/** By then, the cluster has noticed which nodes are down. */
const RETURN_SECONDS = 180;
/** The guest of a member that is not back by then is asked whether k0s starts at all. */
const ASK_AFTER_SECONDS = 30;

/**
 * Waits for the members that start. The API still shows their nodes as Ready from before the stop,
 * so nothing else would wait. A late member does not fail the start: its `K0sNode` repairs or
 * reports it.
 */
export async function finishClusterStart(
  context: Context,
  wanted: Inputs,
  { stopping = [] }: State,
  before: Inputs | undefined,
): Promise<void> {
  const names = [...startedWithApi(wanted, before), ...stopping];
  if (names.length === 0) return;
  const cluster = context.pool.cluster();
  const rollout = context.pool.rollout();
  const observed = await cluster.observeAgain(context);
  const members = contactableMembers(context, wanted).filter(
    ({ running, hostName, role }) => running !== false && isK0sMember(hostName, role, observed),
  );
  const start = { call: context, cluster, rollout };
  const returns = members.map(async (member) => {
    // The site has taken back a stop that was interrupted.
    if (stopping.includes(member.name) && isK0sIdle((await contactGuest(context, member)).k0s)) {
      await guestOf(context, member).join(context, { token: "", cluster: wanted.name });
    }
    if (stopping.length === 0 && !names.includes(member.name)) return;
    await awaitMemberStart(start, member, guestOf(context, member));
  });
  await Promise.all(returns);
}

type Start = Pick<MemberDisruption, "call" | "cluster" | "rollout" | "pollMs">;

/**
 * Waits until the member is back, or until the time is over. If its k0s has refused to start, waits
 * only until the API shows that it is down, because its `K0sNode` acts only then.
 */
export async function awaitMemberStart(
  start: Start,
  member: DisruptedMember,
  guest: Pick<K0sGuestApi, "readAgain">,
  askAfterSeconds = ASK_AFTER_SECONDS,
): Promise<void> {
  const ready = (workSeconds: number): Promise<void> =>
    awaitMembersReady({
      ...start,
      call: { ...start.call, workSeconds },
      members: [member],
      action: "change",
    });
  if (await endsInTime(ready(askAfterSeconds))) return;
  const seconds = RETURN_SECONDS - askAfterSeconds;
  if (!(await hasRefused(start, guest))) {
    await endsInTime(ready(seconds));
    return;
  }
  const down = awaitClusterState(start.call, start.cluster, {
    name: member.name,
    what: "the cluster notices that its k0s has not started",
    seconds,
    until: (observed) => !isMemberHealthy(member.hostName, member.role, observed),
  });
  await endsInTime(down);
}

/** Whether k0s-condition.sh has skipped the start. A guest that does not answer may still boot. */
async function hasRefused(
  { call }: Start,
  guest: Pick<K0sGuestApi, "readAgain">,
): Promise<boolean> {
  const k0s = await guest.readAgain(within(call, ANSWER_SECONDS)).catch(() => undefined);
  if (k0s?.unit !== "inactive") return false;
  return k0s.stopped !== undefined || (!k0s.hasData && k0s.token !== "real");
}
