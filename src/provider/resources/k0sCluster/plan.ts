/** Plans the steps from the observed cluster to the site's cluster, and reports them. Pure. */
import {
  NO_API_TEXT,
  findMember,
  minorOf,
  nameList,
  pureWorkers,
  hasQuorum,
  countEtcdVoters,
} from "../../../clients/k0s/members";
import type { ObservedMember, Runs, WantedMember } from "../../../clients/k0s/members";
import { membersNeedingApi, planRollout } from "../../rollout/plan";
import type { RolloutPlan, RolloutStep } from "../../rollout/plan";
import {
  apiReady,
  etcdPeerAddresses,
  membersOfLastUpdate,
  whyApiIsDown,
  withData,
} from "../member/view";
import type { ClusterView, ControllerState, MemberInputs } from "../member/view";
import { isController } from "../../../contract/names";
import { stopsApi } from "../../../contract/stoppedCluster";
import { isK0sIdle } from "../member/data";
import type { ClusterPlan } from "../../../contract/notices";
import { rolloutDowntimes } from "../../rollout/planOutages";
import type { MemberDowntime } from "../../rollout/planOutages";
import { describeRolloutPlan, formatRolloutStep, describeSteps } from "../../rollout/planText";
import type { Inputs } from "../../../contract/resources/k0sCluster";

/** Plans the steps from the observed members to those of the site, in order. */
export function planClusterSteps(
  wanted: Inputs,
  view: ClusterView,
  before: Inputs | undefined,
): RolloutPlan {
  const names = startedWithApi(wanted, before);
  const { desired, observed } = compare(wanted, view, before, names);
  const plan = planRollout(desired, observed);
  if (names.length === 0 || plan.refusals.length > 0) return plan;
  return { ...plan, steps: [together("start", names, observed ?? []), ...plan.steps] };
}

/** The members whose change must wait, if the site stops the API. */
export function membersWaitingForApi(wanted: Inputs, view: ClusterView, before: Inputs): string[] {
  const { desired, observed = [] } = compare(wanted, view, before, []);
  return membersNeedingApi(desired, observed);
}

/** The members that start together, because the site no longer stops the API. */
export function startedWithApi(wanted: Inputs, before: Inputs | undefined): string[] {
  const recorded = membersOfLastUpdate(wanted, before);
  if (!stopsApi(Object.values(recorded)) || stopsApi(Object.values(wanted.members))) return [];
  return Object.entries(wanted.members)
    .filter(([name, { running }]) => running !== false && recorded[name]?.running === false)
    .map(([name]) => name)
    .sort();
}

/** The step that brings a cluster without a quorum to `members`. */
function together(
  action: RolloutStep["action"],
  names: string[],
  members: ObservedMember[],
): RolloutStep {
  const after = countEtcdVoters(members);
  const before = { ...after, healthy: 0 };
  return { action, names, reasons: [], before, during: before, after, interruptsApi: false };
}

/**
 * The cluster exists if the stack has recorded it, if the site names its CA, or if a controller has
 * data. `started`: members that run again before the first step.
 */
function compare(wanted: Inputs, view: ClusterView, before: Inputs | undefined, started: string[]) {
  const isKnown = before !== undefined || wanted.caFingerprint !== undefined;
  const exists = isKnown || withData(view).length > 0;
  const members = observedClusterMembers(wanted, view, before).map((one) =>
    one.runs && started.includes(one.name) ? { ...one, runs: { ...one.runs, running: true } } : one,
  );
  const placed = members.map((one) => ({ ...one, movesFrom: view.movesFrom?.get(one.name) }));
  const observed = exists ? asResumed(placed, view, wanted) : undefined;
  const desired = {
    members: Object.entries(wanted.members).map(([name, member]) => {
      const stays = isMemberImported(member) || view.closed?.includes(member.host) === true;
      const found = stays ? findMember(observed ?? [], name)?.runs : undefined;
      return { ...wantedMember([name, member]), ...(found && { runs: found }) };
    }),
    maxUnavailable: wanted.maxUnavailable,
    ...(view.founder !== undefined && { founder: view.founder }),
  };
  return { desired, observed };
}

/**
 * If no API answers, `MicroVm` starts the VMs of the site's controllers, and `K0sCluster` starts
 * their k0s, before the first step.
 */
function asResumed(members: ObservedMember[], view: ClusterView, wanted: Inputs): ObservedMember[] {
  if (apiReady(view) !== undefined) return members;
  const started = view.controllers.filter(
    (seen) => isK0sIdle(seen.k0s) || (isStarted(seen) && seen.name in wanted.members),
  );
  const after = members.map((one) =>
    // The end of `running: false` is a step of its own.
    findMember(started, one.name) && one.runs?.running !== false
      ? { ...one, isHealthy: true }
      : one,
  );
  // Without a quorum, none of them becomes healthy.
  return hasQuorum(countEtcdVoters(after)) ? after : members;
}

const isStarted = (seen: ControllerState): boolean =>
  seen.absence === "stopped" && seen.running !== false && !isMemberImported(seen);

/** One line for each controller that `K0sCluster` waits for. */
export function awaitedControllers(view: ClusterView): string[] {
  if (apiReady(view) !== undefined) return [];
  return view.controllers.flatMap((seen) => {
    const why = whyApiIsDown(seen) ?? "";
    if (isStarted(seen)) return `${seen.name}: ${why}: up starts it, and waits for the API`;
    if (seen.k0s?.unit === "active" && why.endsWith(NO_API_TEXT)) return `${why}: up waits for it`;
    return isK0sIdle(seen.k0s) ? why : [];
  });
}

/** The site states no system for an imported VM, so the VM keeps its own. */
export const isMemberImported = ({ closure }: MemberInputs): boolean => closure === undefined;

/** The upgrade of a member to another minor version of k0s. */
export interface K0sUpgrade {
  name: string;
  from: string;
  to: string;
}

/**
 * Upgrades that the site wants and that are not done yet. An earlier run may have recorded them.
 */
export function pendingK0sUpgrades(
  wanted: Inputs,
  view: ClusterView,
  before: Inputs | undefined,
): K0sUpgrade[] {
  return observedClusterMembers(wanted, view, before).flatMap(({ name, runs }) => {
    const to = wanted.members[name]?.k0sVersion;
    const isOlder = to !== undefined && runs !== undefined && minorOf(runs.version) < minorOf(to);
    return isOlder ? [{ name, from: runs.version, to }] : [];
  });
}

function wantedMember([name, member]: [string, MemberInputs]): WantedMember {
  const { role, host } = member;
  return { name, role, host, runs: runsAs(member) };
}

export function observedClusterMembers(
  wanted: Inputs,
  view: ClusterView,
  before: Inputs | undefined,
): ObservedMember[] {
  const recorded = membersOfLastUpdate(wanted, before);
  const peers = etcdPeerAddresses(view);
  const answers = apiReady(view) !== undefined;
  const controllers = view.controllers
    .filter((seen) => isMember(seen, peers, recorded))
    .map((seen): ObservedMember => {
      const { name, k0s, absence, isForgotten = false } = seen;
      const listed = findMember(view.workers ?? [], name);
      return {
        name,
        role: recorded[name]?.role ?? seen.role,
        etcd: "voter",
        // A guest that is busy may answer too late, so the API counts too.
        isHealthy: k0s?.isApiReady === true || listed?.isHealthy === true,
        ...(listed?.missingDuties && { missingDuties: listed.missingDuties }),
        ...(listed?.drainedHost !== undefined && { drainedHost: listed.drainedHost }),
        ...(absence === "not contacted" && !isForgotten && { isInMaintenance: true }),
        ...(absence === "silent" && { isSilent: true }),
        hasLostData: k0s !== undefined && !k0s.hasData,
        ...(isForgotten && { isForgotten }),
        runs: runsOf(seen, wanted.members[name], recorded[name], answers),
      };
    });
  return [...controllers, ...workersOfCluster(wanted, view, recorded)];
}

/**
 * The workers according to the API. If it does not answer, recorded members and imported VMs count
 * as healthy. The recorded role is used, because `workers` has the roles of the site.
 *
 * What a worker runs also comes from the record. With `onNextBoot`, the last update may only have
 * installed it. Only the `K0sNode` of the worker shows this pending change.
 */
function workersOfCluster(
  wanted: Inputs,
  { workers }: ClusterView,
  recorded: Inputs["members"],
): ObservedMember[] {
  const imported = Object.entries(wanted.members).filter(([, member]) => isMemberImported(member));
  const present = { ...Object.fromEntries(imported), ...recorded };
  const known = workers ?? Object.entries(present).map(wantedMember).map(asHealthy);
  const asRecorded = known.map((one) => ({ ...one, role: recorded[one.name]?.role ?? one.role }));
  return pureWorkers(asRecorded).map((worker) => {
    const own = wanted.members[worker.name];
    const member = recorded[worker.name] ?? own;
    const before = member && runsBefore(member, own);
    return { ...worker, runs: before && withMinorOf(worker, before, own?.k0sVersion) };
  });
}

/**
 * Corrects the recorded version of k0s. After a failed upgrade, the record has a minor version that
 * the node does not run yet, so the version of the node counts. The version of a stopped VM is
 * outdated. It only shows whether the VM has ever run the recorded one. `to`: the version of the
 * site.
 */
function withMinorOf({ kubelet = "", isStopped }: ObservedMember, runs: Runs, to = ""): Runs {
  if (isStopped === true) {
    const isReverted = goesBack(runs, to) && minorOf(kubelet) <= minorOf(to);
    return isReverted ? { ...runs, version: to } : runs;
  }
  const isOther = kubelet !== "" && minorOf(kubelet) !== minorOf(runs.version);
  return isOther ? { ...runs, version: kubelet.replace(/^v/, "") } : runs;
}

/**
 * The site has an older minor version than the record. A failed upgrade may have left that record.
 */
const goesBack = ({ version }: Runs, to = ""): boolean => minorOf(to) < minorOf(version);

function asHealthy(member: WantedMember): ObservedMember {
  return { ...member, isHealthy: true, hasLostData: false };
}

/**
 * Whether the controller belongs to the cluster. The member list of etcd decides. Without it, the
 * controller's data decides, or the record if the guest cannot be read.
 */
function isMember(
  { name, address, k0s }: ControllerState,
  peers: readonly string[] | undefined,
  recorded: Inputs["members"],
): boolean {
  if (peers !== undefined) return peers.includes(address);
  return k0s === undefined ? recorded[name] !== undefined : k0s.hasData;
}

/**
 * What a controller runs. The guest shows its system, and its version of k0s if k0s answers. The
 * hypervisor shows the hardware. The rest comes from the record of the last update, unless
 * the guest runs another system: the update may have failed, or only installed it.
 *
 * A failed upgrade may not have reached a controller that is off. If another controller `answers`,
 * the site may go back to the older version.
 */
function runsOf(
  { system, bootedHardware, k0s, absence, ...own }: ControllerState,
  wanted: MemberInputs | undefined,
  recorded: MemberInputs | undefined,
  answers: boolean,
): ObservedMember["runs"] {
  const last = recorded ?? wanted ?? own;
  const isOther = ![undefined, "", last.closure].includes(system);
  const member = isOther ? { ...last, closure: undefined, k0sUnit: undefined } : last;
  const before = runsBefore(member, wanted);
  const isOff = absence === "stopped" || absence === "not contacted";
  const isReverted = answers && isOff && goesBack(before, wanted?.k0sVersion);
  const hasSystem = wanted !== undefined && (isReverted || system === wanted.closure);
  const { closure, k0s: unit, version } = hasSystem ? runsAs(wanted) : before;
  const shown = k0s?.version?.replace(/^v/, "") ?? version;
  const hardware = bootedHardware ?? before.hardware;
  return { ...before, closure, k0s: unit, version: shown, hardware };
}

/**
 * What the member runs according to the last update. The record of an imported VM has no system, so
 * any system of the site is a change. The version of k0s is unknown until k0s or the node reports
 * it. Until then, the version of the site is used.
 */
function runsBefore(member: MemberInputs, wanted: MemberInputs | undefined): Runs {
  return runsAs({ ...member, k0sVersion: member.k0sVersion ?? wanted?.k0sVersion });
}

function runsAs({
  closure = "",
  k0sUnit = "",
  k0sVersion = "",
  hardware,
  restart,
  running,
  updatePolicy,
}: MemberInputs): Runs {
  return { closure, k0s: k0sUnit, version: k0sVersion, hardware, restart, running, updatePolicy };
}

export interface Report {
  /** For people. */
  text: string;
  /** For programs. */
  plan: ClusterPlan;
  /** When members are down during the steps. */
  downtimes: MemberDowntime[];
}

/** Plans the cluster, and describes the steps and a `remark`. Undefined if there are none. */
export function reportClusterPlan(
  wanted: Inputs,
  view: ClusterView,
  before: Inputs | undefined,
  remark = "",
): Report | undefined {
  const isOff = before === undefined || startedWithApi(wanted, before).length > 0;
  const unread = isOff ? "" : unreadOf(view);
  return described(wanted, planClusterSteps(wanted, view, before), unread, remark);
}

/** Describes a resume: the `kept` members start together with their data, and the others join. */
export function describeResume(wanted: Inputs, kept: string[], remark: string): Report | undefined {
  const members = Object.entries(wanted.members).map(wantedMember);
  const resumed = members
    .filter(({ name, runs }) => kept.includes(name) && runs.running !== false)
    .map((one): ObservedMember => ({
      ...asHealthy(one),
      ...(isController(one.role) && { etcd: "voter" }),
    }));
  const plan = planRollout({ members, maxUnavailable: wanted.maxUnavailable }, resumed);
  const names = nameList(resumed).sort();
  const first = names.length === 0 ? [] : [together("resume", names, resumed)];
  return described(wanted, { ...plan, steps: [...first, ...plan.steps] }, "", remark);
}

function described(
  wanted: Inputs,
  plan: RolloutPlan,
  unread: string,
  remark: string,
): Report | undefined {
  const interruption = interruptionOf(plan);
  const inWords = { name: wanted.name, steps: describeSteps(plan), interruption, unread, remark };
  return reportClusterSteps(inWords, rolloutDowntimes(plan), describeRolloutPlan(plan));
}

export function reportClusterSteps(
  plan: ClusterPlan,
  downtimes: MemberDowntime[] = [],
  steps = plan.steps.flatMap(formatRolloutStep),
): Report | undefined {
  if (plan.steps.length === 0) return undefined;
  const lines = [`cluster ${plan.name}:`, plan.unread, ...steps, plan.remark];
  return { text: lines.filter((line) => line !== "").join("\n"), plan, downtimes };
}

/**
 * Why the API is interrupted. This happens in clusters with one or two controllers. Empty if it is
 * not.
 */
function interruptionOf({ steps }: RolloutPlan): string {
  const names = steps.filter(({ interruptsApi }) => interruptsApi).flatMap((step) => step.names);
  if (names.length === 0) return "";
  return `there is no quorum while ${names.join(" or ")} restarts`;
}

/** Why the plan uses recorded workers. Empty if the API has answered. */
function unreadOf({ controllers, workers }: ClusterView): string {
  if (workers !== undefined) return "";
  const causes = controllers.flatMap((seen) => {
    // A warning of the cluster has the cause.
    if (seen.absence === "silent") return [`no login to ${seen.name}`];
    const why = whyApiIsDown(seen);
    return why === undefined ? [] : [`${seen.name}: ${why}`];
  });
  const why = causes.length === 0 ? "" : ` (${causes.join("; ")})`;
  return `The API does not answer${why}: the plan assumes the recorded workers.`;
}

export function willSystemChange({ members }: Inputs, { name, system }: ControllerState): boolean {
  const { closure } = members[name] ?? {};
  return closure !== undefined && closure !== system;
}

/** Whether the VM was imported, and its `K0sNode` will install the system of the site. */
export function getsOurUnit(wanted: Inputs, seen: ControllerState): boolean {
  return seen.k0s?.cluster === "" && willSystemChange(wanted, seen);
}
