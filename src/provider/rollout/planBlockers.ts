/** Why a whole plan is refused, and what blocks one of its steps. Pure. */
import { isController } from "../../contract/names";
import type { K0sRole } from "../../contract/names";
import { stopsAllMembers, stopsApi } from "../../contract/stoppedCluster";
import type { ClusterAction } from "../../contract/notices";
import {
  controllerMembers,
  findMember,
  hasQuorum,
  isMemberUsable,
  minorOf,
  nameList,
  countEtcdVoters,
  quorumSize,
  etcdVoters,
} from "../../clients/k0s/members";
import type { ObservedMember, Runs, WantedMember } from "../../clients/k0s/members";

/** `reboot`: the reboot of a hypervisor with all its members. It is not a step of a plan. */
export type RolloutAction = ClusterAction | "reboot";

export type Blocker =
  | { code: "no-controller" }
  | { code: "founder-gone"; founder: string }
  | { code: "too-many-leave"; leaving: string[]; controllers: number; allowed: number }
  | { code: "none-stays"; controllers: string[] }
  | { code: "too-many-stop"; stopped: string[]; controllers: number }
  | { code: "role-changes"; name: string; from: K0sRole; to: K0sRole; isOnlyController?: true }
  | { code: "downgrade"; name: string; from: string; to: string }
  | { code: "minor-skipped"; name: string; from: string; to: string }
  | ({ code: "no-quorum"; voters: number; healthy: number; needed: number } & DownMembers)
  | { code: "unknown-quorum"; silent: string[] }
  | ({ code: "too-few-to-join"; voters: number; needed: number } & DownMembers)
  | ({ code: "unhealthy" } & DownMembers)
  | ({ code: "too-many-down"; maxUnavailable: number } & DownMembers)
  | ({ code: "others-down" } & DownMembers)
  | { code: "quorum-on-host"; controllers: string[]; voters: number }
  | { code: "skew"; to: string; older: MemberVersion[] }
  | { code: "controllers-older"; to: string; older: MemberVersion[] };

/** Members that are down, or count as down because somebody works on their hypervisor. */
export interface DownMembers {
  down: string[];
  /** Those whose hypervisor is in maintenance. */
  inMaintenance?: string[];
  /** Those whose hypervisor is drained. */
  drained?: { name: string; host: string }[];
  /** For those that are Ready: `DaemonSet kube-system/cilium on kw1`. */
  missingDuties?: string[];
}

export interface DesiredCluster {
  members: readonly WantedMember[];
  /** How many members may be down at the same time. */
  maxUnavailable: number;
  /** The controller that was selected to create the cluster. Only set before the cluster exists. */
  founder?: string;
}

/** Why the plan is refused as a whole. `members` is undefined if there is no cluster. */
export function findRolloutRefusals(
  desired: DesiredCluster,
  members: readonly ObservedMember[] | undefined,
): Blocker[] {
  const { founder } = desired;
  const wanted = controllerMembers(desired.members);
  if (wanted.length === 0) return [{ code: "no-controller" }];
  if (members === undefined) {
    const isGone = founder !== undefined && findMember(wanted, founder) === undefined;
    return isGone ? [{ code: "founder-gone", founder }] : [];
  }
  return [
    ...tooManyLeave(wanted, members),
    ...noneStays(wanted, members),
    ...tooManyStop(desired, members),
    ...desired.members.flatMap((member) => refusalsOfMember(member, members)),
  ];
}

/**
 * Refuses to remove more than a minority of the controllers in one change. Such a change is a
 * mistake in the site, or must be split. If no controller is healthy, those on forgotten
 * hypervisors do not count.
 */
function tooManyLeave(
  wanted: readonly WantedMember[],
  members: readonly ObservedMember[],
): Blocker[] {
  const present = controllerMembers(members).filter(({ etcd }) => etcd !== undefined);
  const works = present.some(({ isHealthy }) => isHealthy);
  const counted = present.filter(({ isForgotten }) => works || isForgotten !== true);
  const leaving = nameList(counted).filter((name) => findMember(wanted, name) === undefined);
  const joining = nameList(wanted).filter((name) => findMember(present, name) === undefined);
  const controllers = present.length + joining.length;
  const allowed = Math.max(1, controllers - quorumSize(controllers));
  if (leaving.length <= allowed) return [];
  return [{ code: "too-many-leave", leaving, controllers, allowed }];
}

/**
 * Refuses to replace all healthy controllers in one change. A new controller needs a healthy one to
 * join, and the provider contacts only controllers of the site.
 */
function noneStays(wanted: readonly WantedMember[], members: readonly ObservedMember[]): Blocker[] {
  const controllers = nameList(controllerMembers(members).filter(({ isHealthy }) => isHealthy));
  const stays = controllers.some((name) => findMember(wanted, name) !== undefined);
  return stays || controllers.length === 0 ? [] : [{ code: "none-stays", controllers }];
}

/**
 * Refuses to stop the quorum of etcd, unless the site means to stop the API. Stopped controllers
 * keep their votes. One that has not joined has none, so the API would go on without it.
 */
function tooManyStop(desired: DesiredCluster, members: readonly ObservedMember[]): Blocker[] {
  const vms = desired.members.map(({ name, role, runs: { running } }) => ({ name, role, running }));
  const stopped = nameList(controllerMembers(vms).filter(({ running }) => running === false));
  const controllers = controllerMembers(vms).length;
  if (stopped.length === 0 || controllers - stopped.length >= quorumSize(controllers)) return [];
  const haveJoined = stopped.every((name) => findMember(members, name)?.etcd === "voter");
  if (stopsAllMembers(vms) || (haveJoined && stopsApi(vms))) return [];
  return [{ code: "too-many-stop", stopped, controllers }];
}

function refusalsOfMember(
  { name, role: to, runs }: WantedMember,
  members: readonly ObservedMember[],
): Blocker[] {
  const member = findMember(members, name);
  if (member === undefined) return [];
  const { role: from } = member;
  // A controller can get or lose its node. Its vote changes only with a join or a leave.
  if (isController(from) !== isController(to)) {
    const isOnly = isController(from) && controllerMembers(members).length === 1;
    return [{ code: "role-changes", name, from, to, ...(isOnly && { isOnlyController: true }) }];
  }
  const version = member.runs?.version;
  if (version === undefined) return [];
  const difference = minorOf(runs.version) - minorOf(version);
  const change = { name, from: version, to: runs.version };
  if (difference < 0) return [{ code: "downgrade", ...change }];
  return difference > 1 ? [{ code: "minor-skipped", ...change }] : [];
}

/** A member as it will be after a step. */
export interface TargetMember extends Pick<WantedMember, "name" | "role"> {
  runs: Pick<Runs, "version">;
}

export function findStepBlockers(
  { members: wanted, maxUnavailable }: { members: readonly TargetMember[]; maxUnavailable: number },
  members: readonly ObservedMember[],
  action: RolloutAction,
  names: readonly string[],
): Blocker[] {
  if (action === "found") return [];
  if (action === "reboot") return blockersOfReboot(members, names);
  const isDown = names.every((name) => findMember(members, name)?.isHealthy === false);
  // A change of a member that is down makes nothing unavailable, and may bring it up again.
  if (action === "change" && isDown) return skewAfter(wanted, members, names);
  const quorum = withoutQuorum(members);
  if (quorum.length > 0 || action === "remove") return quorum;
  if (action === "join") {
    // Only voters count, because an outdated node must not prevent the repair of a controller.
    return [
      ...tooFewToJoin(wanted, members, names),
      ...skewAfter(wanted, etcdVoters(members), names),
    ];
  }
  const unhealthy = unhealthyControllers(members, names);
  return [
    ...(unhealthy.length === 0 ? [] : [{ code: "unhealthy" as const, ...asDown(unhealthy) }]),
    ...tooManyDown(members, names, maxUnavailable, nameList(unhealthy)),
    ...(action === "change" ? skewAfter(wanted, members, names) : []),
  ];
}

/** `names` go down together, regardless of `maxUnavailable`. So no other member may be down. */
function blockersOfReboot(members: readonly ObservedMember[], names: readonly string[]): Blocker[] {
  const isOwn = ({ name }: ObservedMember): boolean => names.includes(name);
  if (members.filter(isOwn).every(({ isHealthy }) => !isHealthy)) return [];
  const quorum = withoutQuorum(members);
  if (quorum.length > 0) return quorum;
  const down = unavailableMembers(members).filter((member) => !isOwn(member));
  return [
    ...hostQuorumBlockers(nameList(etcdVoters(members)), names),
    ...(down.length === 0 ? [] : [{ code: "others-down" as const, ...asDown(down) }]),
  ];
}

/**
 * Refuses if the cluster would lose its quorum without these members. Clusters of one or two
 * controllers lose it at every restart of a controller, so they are not refused.
 */
export function hostQuorumBlockers(voters: readonly string[], names: readonly string[]): Blocker[] {
  const controllers = voters.filter((name) => names.includes(name));
  const isKept = voters.length - controllers.length >= quorumSize(voters.length);
  if (isKept || voters.length <= 2) return [];
  return [{ code: "quorum-on-host", controllers, voters: voters.length }];
}

function asDown(members: readonly ObservedMember[]): DownMembers {
  const inMaintenance = nameList(members.filter((one) => one.isInMaintenance === true));
  const drained = members.flatMap(({ name, drainedHost: host }) => (host ? [{ name, host }] : []));
  const missingDuties = members.flatMap((one) =>
    (one.missingDuties ?? []).map((duty) => `${duty} on ${one.name}`),
  );
  return {
    down: nameList(members),
    ...(missingDuties.length > 0 && { missingDuties }),
    ...(inMaintenance.length > 0 && { inMaintenance }),
    ...(drained.length > 0 && { drained }),
  };
}

function withoutQuorum(members: readonly ObservedMember[]): Blocker[] {
  const quorum = countEtcdVoters(members);
  if (hasQuorum(quorum)) return [];
  const down = etcdVoters(members).filter(({ isHealthy }) => !isHealthy);
  if (down.length > 0 && down.every(({ isSilent }) => isSilent)) {
    return [{ code: "unknown-quorum", silent: nameList(down) }];
  }
  return [{ code: "no-quorum", ...quorum, needed: quorumSize(quorum.voters), ...asDown(down) }];
}

/**
 * etcd accepts a new member only if enough members are healthy for the quorum of the larger
 * cluster: mayAddMember in its server.go. A single member always accepts another one.
 */
function tooFewToJoin(
  wanted: readonly TargetMember[],
  members: readonly ObservedMember[],
  names: readonly string[],
): Blocker[] {
  const isAdded = controllerMembers(wanted).some(({ name }) => names.includes(name));
  // A member that joins again has just left, so it does not count.
  const others = members.filter(({ name }) => !names.includes(name));
  const { voters, healthy } = countEtcdVoters(others);
  const needed = quorumSize(voters + 1);
  if (!isAdded || voters <= 1 || healthy >= needed) return [];
  const down = etcdVoters(others).filter(({ isHealthy }) => !isHealthy);
  return [{ code: "too-few-to-join", voters, needed, ...asDown(down) }];
}

/**
 * Unhealthy controllers besides `names`. There must be none while a controller restarts or leaves.
 */
function unhealthyControllers(
  members: readonly ObservedMember[],
  names: readonly string[],
): ObservedMember[] {
  const own = controllerMembers(members).filter(({ name }) => names.includes(name));
  if (own.length === 0) return [];
  return etcdVoters(members).filter(({ name, isHealthy }) => !isHealthy && !names.includes(name));
}

/**
 * Refuses to stop a controller if the healthy ones have no quorum without it. An unhealthy
 * controller may still have a working etcd, so the cluster may depend on both votes. Requires that
 * the API answers, which means that etcd has a quorum.
 */
export function checkQuorumWithoutMembers(
  members: readonly ObservedMember[],
  names: readonly string[],
): Blocker[] {
  const voters = etcdVoters(members);
  const others = voters.filter(({ name }) => !names.includes(name));
  const healthy = others.filter(({ isHealthy }) => isHealthy).length;
  // Clusters of one or two controllers have no quorum while any controller restarts.
  if (others.length === voters.length || voters.length <= 2) return [];
  if (healthy >= quorumSize(voters.length)) return [];
  return [{ code: "unhealthy", ...asDown(others.filter(({ isHealthy }) => !isHealthy)) }];
}

/** Members that are down. Workers that the site stops do not count. */
export function unavailableMembers(members: readonly ObservedMember[]): ObservedMember[] {
  return members.filter(
    (member) => !isMemberUsable(member) && (member.isStopped !== true || isController(member.role)),
  );
}

/**
 * Refuses if more than `maxUnavailable` members would be down. Members that are down already can
 * change. `told`: members that another reason has named.
 */
function tooManyDown(
  members: readonly ObservedMember[],
  names: readonly string[],
  maxUnavailable: number,
  told: readonly string[],
): Blocker[] {
  const missing = unavailableMembers(members);
  const down = nameList(missing);
  const more = names.filter((name) => !down.includes(name));
  if (more.length === 0 || down.length + more.length <= maxUnavailable) return [];
  if (down.every((name) => told.includes(name))) return [];
  return [{ code: "too-many-down", ...asDown(missing), maxUnavailable }];
}

export interface MemberVersion {
  name: string;
  version: string;
}

/**
 * Refuses version differences that Kubernetes does not support. Members may be at most one minor
 * version older than a controller, and no worker may be newer than a controller.
 */
function skewAfter(
  wanted: readonly TargetMember[],
  members: readonly ObservedMember[],
  names: readonly string[],
): Blocker[] {
  return wanted
    .filter(({ name }) => names.includes(name))
    .flatMap(({ role, runs: { version: to } }): Blocker[] => {
      const isWorker = !isController(role);
      const older = (isWorker ? controllerMembers(members) : members)
        .map((member) => ({ name: member.name, version: versionOf(member) }))
        .filter(({ version }) => minorOf(to) - minorOf(version) > (isWorker ? 0 : 1));
      if (older.length === 0) return [];
      return [{ code: isWorker ? "controllers-older" : "skew", to, older }];
    });
}

/** The version of k0s. Empty if unknown. The node of a stopped VM reports an outdated version. */
function versionOf({ runs, kubelet = "", isStopped }: ObservedMember): string {
  return runs?.version ?? (isStopped === true ? "" : kubelet);
}
