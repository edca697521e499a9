/** Finds the members that are down after a command. The loss of a controller stops no app. */
import { takeReading } from "../../base/reading";
import { within } from "../../base/wait";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import type { ObservedMember } from "../../clients/k0s/members";
import { asFault } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { hasRunningCluster } from "./baseline";
import type { OpenSite } from "./baseline";
import { asUnchecked } from "./inspection";

export async function findMembersDown(site: OpenSite): Promise<StackFinding[]> {
  if (!hasRunningCluster(site)) return [];
  const { hosts, state } = site;
  const cluster = hosts.pool.cluster();
  const call = within(hosts.context(state.prefix), ANSWER_SECONDS);
  const listed = cluster.observeAgain(call).then(() => cluster.members(call));
  const members = await takeReading("the members", listed);
  if (!members.isRead) return [asUnchecked(members)];

  const shouldRun = ({ name, isStopped, drainedHost }: ObservedMember): boolean => {
    const host = cluster.config.members[name]?.host;
    return host !== undefined && !hosts.pool.closed(host) && !isStopped && !drainedHost;
  };
  return members.value
    .filter((one) => shouldRun(one) && !one.isHealthy)
    .map(({ name }) => asFault("health", name, `The member ${name} is not ready.`));
}
