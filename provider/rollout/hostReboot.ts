/** What a reboot of a hypervisor does to the members of the cluster there. Pure. */
import { isController, isWorker } from "../../contract/names";
import type { ClusterConfig } from "../../base/clusterConfig";
import { areOffWithApi } from "./disruption";
import type { DisruptedMember } from "./disruption";
import {
  drainedAsDown,
  hasQuorum,
  namesOf,
  openWorkers,
  quorumOf,
} from "../../clients/k0s/members";
import type { ObservedMember } from "../../clients/k0s/members";
import { list } from "../../contract/plural";
import { blockersOf, quorumOnHost } from "./planBlockers";
import type { Reason } from "./planBlockers";
import { sentence } from "./planText";

type Members = Pick<ClusterConfig, "members">;

/** The members of the site on this hypervisor, by name. */
export function membersOn({ members }: Members, host: string): DisruptedMember[] {
  return Object.entries(members)
    .filter(([, member]) => member.host === host)
    .map(([name, { role, running, hostName = name }]) => ({
      name,
      hostName,
      role,
      ...(running === false && { isStopped: true }),
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Why the hypervisor cannot be rebooted as long as its members stay there. */
export function refusalsOfLayout(config: Members, host: string): Reason[] {
  if (areOffWithApi(config, membersOn(config, host))) return [];
  const controllers = Object.entries(config.members).filter(([, { role }]) => isController(role));
  return quorumOnHost(
    controllers.map(([name]) => name),
    namesOf(membersOn(config, host)),
  );
}

/**
 * `c2, w1 and w2 are drained first, healthy controllers 3 -> 2 of 3`, and what blocks it now.
 * `observed` is undefined if the API does not answer.
 */
export function describeReboot(
  config: Members,
  host: string,
  observed: readonly ObservedMember[] | undefined,
): string {
  const own = membersOn(config, host);
  if (areOffWithApi(config, own)) return "its members are stopped";
  const names = namesOf(own);
  const running = own.filter(({ isStopped }) => isStopped !== true);
  const members = drainedAsDown(observed ?? assumedOf(config), names);
  const meanwhile = members.map((member) =>
    names.includes(member.name) ? { ...member, isHealthy: false } : member,
  );
  const before = quorumOf(members);
  const after = quorumOf(meanwhile);
  const blockers = blockersOf({ members: [], maxUnavailable: 1 }, members, "reboot", names);
  return [
    running.length === 0
      ? "its members are stopped"
      : `${list(namesOf(running))} ${running.length === 1 ? "is" : "are"} ` +
        describeDrain(running, members),
    ...(before.healthy === after.healthy
      ? []
      : [`, healthy controllers ${before.healthy} -> ${after.healthy} of ${after.voters}`]),
    ...(hasQuorum(before) && !hasQuorum(after) ? ["; the API is unavailable meanwhile"] : []),
    ...(observed === undefined ? ["; the API does not answer now"] : []),
    ...blockers.map((reason) => `; blocked now: ${sentence(reason)}`),
  ].join("");
}

function describeDrain(
  running: readonly DisruptedMember[],
  members: readonly ObservedMember[],
): string {
  const targets = openWorkers(running, members);
  const hasPods = running.some(({ role }) => isWorker(role));
  if (!hasPods || targets.some(({ barriers }) => barriers === undefined)) return "drained first";
  if (targets.length === 0) return "only cordoned (no other node takes their pods)";
  return `drained first (only pods that tolerate the taints of ${list(namesOf(targets))} move)`;
}

/** Whether the API stays available while the hypervisor is off. */
export function describeQuorum(config: Members, host: string): string {
  const own = membersOn(config, host).filter(({ role }) => isController(role)).length;
  const { voters } = quorumOf(assumedOf(config));
  if (own === 0) return "The API stays available without it.";
  const stays = hasQuorum({ voters, healthy: voters - own }) ? "stays available" : "is unavailable";
  return `The API ${stays} without it: ${own} of ${voters} controllers run there.`;
}

/** The members of the site, assumed to be healthy. */
function assumedOf({ members }: Members): ObservedMember[] {
  return Object.entries(members).map(([name, { role }]) => ({
    name,
    role,
    ...(isController(role) && { etcd: "voter" as const }),
    isHealthy: true,
    hasLostData: false,
    runs: undefined,
  }));
}
