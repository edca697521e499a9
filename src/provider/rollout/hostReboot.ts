/** What a reboot of a hypervisor does to the members of the cluster there. Pure. */
import { isController, isWorker } from "../../contract/names";
import type { ClusterConfig } from "../../contract/resources/config";
import { areStoppedWithApi } from "./disruption";
import type { DisruptedMember } from "./disruption";
import {
  markDrainedAsDown,
  hasQuorum,
  nameList,
  otherSchedulableNodes,
  countEtcdVoters,
} from "../../clients/k0s/members";
import type { ObservedMember } from "../../clients/k0s/members";
import { list } from "../../contract/plural";
import { findStepBlockers, hostQuorumBlockers } from "./planBlockers";
import type { Blocker } from "./planBlockers";
import { describeBlocker } from "./planText";

type Members = Pick<ClusterConfig, "members">;

export function membersOnHost({ members }: Members, host: string): DisruptedMember[] {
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
export function rebootQuorumRefusals(config: Members, host: string): Blocker[] {
  if (areStoppedWithApi(config, membersOnHost(config, host))) return [];
  const controllers = Object.entries(config.members).filter(([, { role }]) => isController(role));
  return hostQuorumBlockers(
    controllers.map(([name]) => name),
    nameList(membersOnHost(config, host)),
  );
}

/**
 * `c2, w1 and w2 are drained first, healthy controllers 3 -> 2 of 3`, and what blocks it now.
 * `observed` is undefined if the API does not answer.
 */
export function describeHostReboot(
  config: Members,
  host: string,
  observed: readonly ObservedMember[] | undefined,
): string {
  const own = membersOnHost(config, host);
  if (areStoppedWithApi(config, own)) return "its members are stopped";
  const names = nameList(own);
  const running = own.filter(({ isStopped }) => isStopped !== true);
  const members = markDrainedAsDown(observed ?? assumedOf(config), names);
  const meanwhile = members.map((member) =>
    names.includes(member.name) ? { ...member, isHealthy: false } : member,
  );
  const before = countEtcdVoters(members);
  const after = countEtcdVoters(meanwhile);
  const blockers = findStepBlockers({ members: [], maxUnavailable: 1 }, members, "reboot", names);
  return [
    running.length === 0
      ? "its members are stopped"
      : `${list(nameList(running))} ${running.length === 1 ? "is" : "are"} ` +
        describeDrain(running, members),
    ...(before.healthy === after.healthy
      ? []
      : [`, healthy controllers ${before.healthy} -> ${after.healthy} of ${after.voters}`]),
    ...(hasQuorum(before) && !hasQuorum(after) ? ["; the API is unavailable meanwhile"] : []),
    ...(observed === undefined ? ["; the API does not answer now"] : []),
    ...blockers.map((reason) => `; blocked now: ${describeBlocker(reason)}`),
  ].join("");
}

function describeDrain(
  running: readonly DisruptedMember[],
  members: readonly ObservedMember[],
): string {
  const targets = otherSchedulableNodes(running, members);
  const hasPods = running.some(({ role }) => isWorker(role));
  if (!hasPods || targets.some(({ barriers }) => barriers === undefined)) return "drained first";
  if (targets.length === 0) return "only cordoned (no other node takes their pods)";
  return `drained first (only pods that tolerate the taints of ${list(nameList(targets))} move)`;
}

/** Whether the API stays available while the hypervisor is off. */
export function describeApiWithoutHost(config: Members, host: string): string {
  const own = membersOnHost(config, host).filter(({ role }) => isController(role)).length;
  const { voters } = countEtcdVoters(assumedOf(config));
  if (own === 0) return "The API stays available without it.";
  const stays = hasQuorum({ voters, healthy: voters - own }) ? "stays available" : "is unavailable";
  return `The API ${stays} without it: ${own} of ${voters} controllers run there.`;
}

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
