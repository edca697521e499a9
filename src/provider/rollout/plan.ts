/**
 * Plans the steps from a cluster's present members to the site's members: their order, the
 * quorum before and after each step, and what blocks them. Pure. See docs/design.md#the-cluster.
 *
 * Controllers and workers go by name, but a member whose host answers slowly can lose its place.
 * Stopped workers do not count for `maxUnavailable`. Controllers on a host in maintenance count as
 * down.
 */
import { isWorker } from "../../contract/names";
import type { ClusterAction as Action } from "../../contract/notices";
import {
  controllerMembers,
  markDrainedAsDown,
  findMember,
  isMemberUsable,
  hasQuorum,
  minorOf,
  nameList,
  countEtcdVoters,
  pureWorkers,
} from "../../clients/k0s/members";
import type { ObservedMember, EtcdQuorum, Runs, WantedMember } from "../../clients/k0s/members";
import { findStepBlockers, findRolloutRefusals, unavailableMembers } from "./planBlockers";
import type { DesiredCluster, Blocker } from "./planBlockers";

export interface RolloutStep {
  action: Action;
  /** Members that change in parallel. A controller always changes alone. */
  names: string[];
  /** What changes in the members. Empty for actions other than `change`. */
  reasons: string[];
  before: EtcdQuorum;
  /** The quorum while the members are down. */
  during: EtcdQuorum;
  after: EtcdQuorum;
  /** etcd has no quorum during the step, because the cluster has only one or two controllers. */
  interruptsApi: boolean;
  /** The members with a node that keep running. Absent if the step takes no healthy member down. */
  workersMeanwhile?: string[];
}

export interface RolloutPlan {
  /** The steps in their order, up to the first blocked one. */
  steps: RolloutStep[];
  /** The first step that is blocked, and why. Later steps are not planned. */
  blocked?: { step: RolloutStep; reasons: Blocker[] };
  /** Why the whole change is refused. There are no steps then. */
  refusals: Blocker[];
}

type Move = Pick<RolloutStep, "action" | "names">;
type Members = readonly ObservedMember[];

/** Plans the steps up to the first blocked one. `members` is undefined if there is no cluster. */
export function planRollout(desired: DesiredCluster, members: Members | undefined): RolloutPlan {
  const refusals = findRolloutRefusals(desired, members);
  if (refusals.length > 0) return { steps: [], refusals };
  const steps: RolloutStep[] = [];
  let state = members ?? [];
  for (;;) {
    const isNew = members === undefined && steps.length === 0;
    const move = isNew ? found(desired) : nextMove(desired, state);
    if (move === undefined) return { steps, refusals };
    const counted = markDrainedAsDown(state, move.names);
    const after = moved(desired, state, move);
    const step = stepOf(desired, counted, markDrainedAsDown(after, move.names), move);
    const reasons = findStepBlockers(desired, counted, move.action, move.names);
    if (reasons.length > 0) return { steps, blocked: { step, reasons }, refusals };
    steps.push(step);
    state = after;
  }
}

/**
 * For a site that stops the API: the members of the first step that needs it. A stopped member gets
 * a new system without the API, but no other role, and no upgrade, which begins with a backup.
 */
export function membersNeedingApi(desired: DesiredCluster, members: Members): string[] {
  const installed = desired.members.filter(({ name, role, runs }) => {
    const from = findMember(members, name);
    const isUpgrade = minorOf(from?.runs?.version ?? "") < minorOf(runs.version);
    return runs.running === false && from?.role === role && !isUpgrade;
  });
  const after = moved(desired, members, { action: "change", names: nameList(installed) });
  return nextMove(desired, after)?.names ?? [];
}

/**
 * Returns the next step. Dead members are removed first, because they count for the quorum but do
 * not vote. Controllers come before workers, and members that leave come last. Controllers that are
 * down change before new ones join, because etcd may need them for the join.
 */
function nextMove(desired: DesiredCluster, members: Members): Move | undefined {
  return (
    removeController(desired, members) ??
    removeWorkers(desired, members) ??
    changeDownController(desired, members) ??
    joinController(desired, members) ??
    changeDownWorkers(desired, members) ??
    changeController(desired, members) ??
    joinWorkers(desired, members) ??
    changeWorkers(desired, members) ??
    leaveWorkers(desired, members) ??
    leaveController(desired, members)
  );
}

function found({ members, founder }: DesiredCluster): Move {
  const [first] = nameList(controllerMembers(members)).sort();
  return { action: "found", names: [founder ?? first ?? ""] };
}

function removeController(desired: DesiredCluster, members: Members): Move | undefined {
  return one(
    "remove",
    controllerMembers(members).filter(
      (member) =>
        member.etcd !== undefined &&
        !member.isHealthy &&
        (member.hasLostData || isUnwanted(desired, member)),
    ),
  );
}

function removeWorkers(desired: DesiredCluster, members: Members): Move | undefined {
  return all(
    "remove",
    pureWorkers(members).filter((member) => !member.isHealthy && isUnwanted(desired, member)),
  );
}

/** Includes learners, so that their join continues. */
function joinController(desired: DesiredCluster, members: Members): Move | undefined {
  const isAbsent = ({ name, runs }: WantedMember): boolean =>
    runs.running !== false && findMember(members, name)?.etcd !== "voter";
  return one("join", controllerMembers(desired.members).filter(isAbsent));
}

function joinWorkers(desired: DesiredCluster, members: Members): Move | undefined {
  const isAbsent = ({ name, runs }: WantedMember): boolean =>
    runs.running !== false && findMember(members, name) === undefined;
  return all("join", pureWorkers(desired.members).filter(isAbsent));
}

/** This makes no other member unavailable, and may bring the controller up again. */
function changeDownController(desired: DesiredCluster, members: Members): Move | undefined {
  return changeController(desired, down(members));
}

function changeDownWorkers(desired: DesiredCluster, members: Members): Move | undefined {
  const changed = pureWorkers(down(members)).filter((member) => isChanged(desired, member));
  const isNoNewer = ({ name }: ObservedMember): boolean => {
    const to = minorOf(findMember(desired.members, name)?.runs.version ?? "");
    return controllerMembers(members).every(({ runs }) => minorOf(runs?.version ?? "") >= to);
  };
  return all("change", changed.filter(isNoNewer));
}

function changeController(desired: DesiredCluster, members: Members): Move | undefined {
  return one(
    "change",
    controllerMembers(members).filter((member) => isChanged(desired, member)),
  );
}

function changeWorkers(desired: DesiredCluster, members: Members): Move | undefined {
  const changed = pureWorkers(members).filter((member) => isChanged(desired, member));
  return some("change", changed, room(desired, members));
}

function leaveWorkers(desired: DesiredCluster, members: Members): Move | undefined {
  const leaving = pureWorkers(members).filter((member) => isUnwanted(desired, member));
  return some("leave", leaving, room(desired, members));
}

function leaveController(desired: DesiredCluster, members: Members): Move | undefined {
  return one(
    "leave",
    controllerMembers(members).filter((member) => isUnwanted(desired, member)),
  );
}

function isUnwanted(desired: DesiredCluster, { name }: ObservedMember): boolean {
  return findMember(desired.members, name) === undefined;
}

function isChanged(desired: DesiredCluster, member: ObservedMember): boolean {
  return changeOf(desired, member).reasons.length > 0;
}

const UNCHANGED: MemberChange = { reasons: [], isDisruptive: false };

/** The change that the site requires. None if it is unknown what the member runs. */
function changeOf(desired: DesiredCluster, member: ObservedMember): MemberChange {
  const { name, role, runs, movesFrom } = member;
  const wanted = findMember(desired.members, name);
  if (wanted === undefined || runs === undefined) return UNCHANGED;
  const change = changeBetween(runs, wanted.runs);
  const more = [
    ...(wanted.role === role ? [] : [`role ${wanted.role}`]),
    ...(movesFrom === undefined ? [] : [`moves from ${movesFrom} to ${wanted.host}`]),
  ];
  return more.length === 0 ? change : { reasons: [...more, ...change.reasons], isDisruptive: true };
}

const down = (members: Members): Members => members.filter((member) => !isMemberUsable(member));

/** How many more members may go down. At least one, so that the plan can name the blocked step. */
const room = ({ maxUnavailable }: DesiredCluster, members: Members): number =>
  Math.max(1, maxUnavailable - unavailableMembers(markDrainedAsDown(members, [])).length);

function some(action: Action, members: readonly { name: string }[], max: number): Move | undefined {
  const names = nameList(members).sort().slice(0, max);
  return names.length === 0 ? undefined : { action, names };
}

const one = (action: Action, members: readonly { name: string }[]) => some(action, members, 1);
const all = (action: Action, members: readonly { name: string }[]) =>
  some(action, members, members.length);

/** The members after a step that succeeds. */
function moved(desired: DesiredCluster, members: Members, { action, names }: Move): Members {
  const others = members.filter(({ name }) => !names.includes(name));
  if (action === "leave" || action === "remove") return others;
  const present = desired.members.filter(({ name }) => names.includes(name));
  return [
    ...others,
    ...present.map(({ name, role, runs }): ObservedMember => ({
      name,
      role,
      runs,
      isHealthy: runs.running !== false,
      isStopped: runs.running === false,
      hasLostData: false,
      drainedHost: findMember(members, name)?.drainedHost,
      ...(role !== "worker" && { etcd: "voter" }),
    })),
  ];
}

function stepOf(
  desired: DesiredCluster,
  before: Members,
  after: Members,
  { action, names }: Move,
): RolloutStep {
  const changes = before
    .filter(({ name }) => action === "change" && names.includes(name))
    .map((member) => changeOf(desired, member));
  const goDown = changes.some(({ isDisruptive }) => isDisruptive);
  const meanwhile = before.map((member) =>
    goDown && names.includes(member.name) ? { ...member, isHealthy: false } : member,
  );
  const during = countEtcdVoters(meanwhile);
  const healthy = before.filter(({ isHealthy }) => isHealthy);
  const staying = healthy.filter(({ name }) => !names.includes(name));
  const workers = nameList(staying.filter(({ role }) => isWorker(role)));
  const takesDown = (goDown || action === "leave") && staying.length < healthy.length;
  return {
    action,
    names,
    reasons: [...new Set(changes.flatMap(({ reasons }) => reasons))].sort(),
    before: countEtcdVoters(before),
    during,
    after: countEtcdVoters(after),
    interruptsApi: hasQuorum(countEtcdVoters(before)) && !hasQuorum(during),
    ...(takesDown && { workersMeanwhile: workers.sort() }),
  };
}

interface MemberChange {
  /** The changes in words, for the plan. Empty if nothing changes. */
  reasons: string[];
  /** Whether k0s or the VM restarts or stops. */
  isDisruptive: boolean;
}

function changeBetween(from: Runs, to: Runs): MemberChange {
  const restarts = [
    ...(to.running === false && from.running !== false ? ["stops"] : []),
    ...(to.running !== false && from.running === false ? ["starts"] : []),
    ...(differs(from.restart, to.restart) ? ["`restart`"] : []),
  ];
  // The new system is only installed. It starts with the next boot.
  if (to.updatePolicy === "onNextBoot" && restarts.length === 0) {
    return { reasons: [], isDisruptive: false };
  }
  const disruptive = [
    ...restarts,
    ...(from.version === to.version ? [] : [`k0s ${from.version} -> ${to.version}`]),
    ...(from.version === to.version && from.k0s !== to.k0s ? ["k0s's configuration"] : []),
    ...(differs(from.hardware, to.hardware) ? ["hardware"] : []),
  ];
  const isSystemAlone = disruptive.length === 0 && from.closure !== to.closure;
  return {
    reasons: isSystemAlone ? ["system"] : disruptive,
    isDisruptive: disruptive.length > 0 || (isSystemAlone && to.updatePolicy === "restart"),
  };
}

/** Unknown values count as equal. */
function differs(from: string | undefined, to: string | undefined): boolean {
  return from !== undefined && to !== undefined && from !== to;
}
