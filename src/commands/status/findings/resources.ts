/** The findings about resources: what is not as recorded, and what their reads report. Pure. */
import { knownRows } from "../../../base/reading";
import { LAST_WRITES_REMEDY } from "../../../base/remedies";
import { describeUnreadyWorkload } from "../../../clients/apps/unready";
import type { UnreadyWorkload } from "../../../clients/apps/unready";
import { NO_API_TEXT } from "../../../clients/k0s/members";
import { siteKeyForProperty } from "../../../contract/changes/siteWords";
import { ownCommand } from "../../../contract/commands";
import { driftBesidesClock } from "./clock";
import { asNote, asFault, asWarning } from "./finding";
import type { StackFinding } from "./finding";
import type { ClusterMemberStatus, ObservedStack, OtherStatus, VmStatus } from "./observedStack";
import { traceHostOutage } from "./outage";

export const DRIFT_REMEDY = `To see the repair: ${ownCommand("up")}`;
const OPEN_PODS =
  "The rule of the pod firewall is missing or cannot be read. The LAN may reach the pods.";

/** Names the drifted properties as the site file does. `resource` begins with the type. */
export const driftedSiteKeys = (resource: string, paths: readonly string[]): string =>
  paths.map((path) => siteKeyForProperty(resource.split(" ")[0] ?? "", path)).join(", ");

const differs = ({ condition }: { condition: string }): boolean =>
  condition === "drifted" || condition === "gone";

export function findResourceTroubles(stack: ObservedStack): StackFinding[] {
  const outage = traceHostOutage(stack);
  const down = knownRows(stack.vms).filter(
    (vm) => vm.isMoving ?? (differs(vm) && vm.running !== true),
  );
  const explained = [...outage.vms, ...down.map(({ name }) => name)];
  const members = knownRows(stack.members).filter(
    (one) => differs(one) && !explained.includes(one.name),
  );
  const others = stack.others.filter(
    (one) =>
      differs(one) &&
      !outage.hosts.includes(one.hypervisor) &&
      !(outage.hidesCluster && one.hypervisor === ""),
  );
  return [
    ...knownRows(stack.vms)
      .filter(({ name }) => !outage.vms.includes(name))
      .flatMap((vm) => judgeVm(stack, vm) ?? []),
    ...members.map((one) => judgeOldNode(stack, one) ?? judgeMember(one)),
    ...others.flatMap((one) => judgeOther(stack, one)),
  ];
}

function judgeOther(stack: ObservedStack, other: OtherStatus): StackFinding[] {
  const { resource, subject, state, condition } = other;
  const asDrift = (what: string) => asFault("drift", subject, `${subject} ${what}`, DRIFT_REMEDY);
  if (condition === "gone") return [asDrift("is gone.")];
  if (state === "unreachable") {
    // The warning of the provider says whether it is slow or out of reach.
    const remedy = "Check the controllers, and the route from this machine to them.";
    return [asFault("drift", subject, "The API has not answered at its endpoint.", remedy)];
  }
  const drifted = driftBesidesClock(stack, other);
  const silent = drifted.flatMap((path) => /^unavailable\.(.*)/.exec(path)?.[1] ?? []);
  const keys = drifted
    .filter((path) => !path.startsWith("unavailable."))
    .map((path) => (path === "status" && state ? `its status is "${state}"` : path));
  return [
    ...silent.map((name) => judgeSilentController(stack, name)),
    ...(keys.length > 0 ? [asDrift(`has drifted: ${driftedSiteKeys(resource, keys)}`)] : []),
  ];
}

/** If the member is ready, its API has answered another read of the same command. */
function judgeSilentController({ members }: ObservedStack, name: string): StackFinding {
  const { state, reason = "" } = knownRows(members).find((one) => one.name === name) ?? {};
  if (state === "ready" && reason.endsWith(NO_API_TEXT)) {
    const what = `The API of ${name} is slow: it has answered only some requests in time.`;
    return asFault("drift", name, what, `Check its load: ${ownCommand(`ssh ${name} top -bn1`)}`);
  }
  const what =
    state === "ready" && reason !== ""
      ? `The controller ${name} needs a repair: ${reason}`
      : `The API of ${name} has not answered.`;
  return asFault("drift", name, what, DRIFT_REMEDY);
}

function judgeVm({ heldBackVms }: ObservedStack, vm: VmStatus): StackFinding | undefined {
  const { name, hypervisor, running, condition, drifted } = vm;
  if (vm.isMoving) {
    const now = running
      ? `It runs on ${hypervisor}.`
      : `It is down, and its data is on ${hypervisor}.`;
    const remedy = `Finish the move, or undo its edit. For both, run: ${ownCommand("up")}`;
    return asFault("unfinished", name, `The move of ${name} has not ended. ${now}`, remedy);
  }
  if (condition === "gone") {
    return asFault("drift", name, `${name} is gone from ${hypervisor}.`, DRIFT_REMEDY);
  }
  if (heldBackVms.some((one) => one.vm === name && one.host === hypervisor)) {
    const cause = `at the boot of ${hypervisor}, another machine had its address ${vm.address}`;
    const remedy = `Take the address from that machine. Then run: ${ownCommand("up")}`;
    return asFault("drift", name, `${name} does not run: ${cause}.`, remedy);
  }
  if (condition === "drifted") {
    const isDown = running === false && drifted.includes("running");
    const what = isDown ? "does not run." : `has drifted: ${driftedSiteKeys("MicroVm", drifted)}`;
    const open = drifted.includes("openTaps") ? [OPEN_PODS] : [];
    return asFault("drift", name, `${name} ${what}`, ...open, DRIFT_REMEDY);
  }
  if (!vm.stale) return undefined;
  const what = `${name} is stale: it does not run the installed system or hardware.`;
  return asWarning("drift", name, what, `To change that: ${ownCommand(`restart ${name}`)}`);
}

/** Finds an old VM also if its host does not let us in: a kubelet sets its zone at each start. */
function judgeOldNode(
  { hypervisors }: ObservedStack,
  { name, otherZone }: ClusterMemberStatus,
): StackFinding | undefined {
  const host = knownRows(hypervisors).find((one) => one.name === otherZone);
  if (host?.state !== "forgotten") return undefined;
  const what =
    `The old ${name} of ${host.name} has joined the cluster as the Node ${name}. ` +
    "While it runs, its pods write to the old disks.";
  const remedy = `Switch ${host.name} off, or stop its VMs. Then run: ${ownCommand("up")}`;
  return asFault("drift", name, what, remedy, LAST_WRITES_REMEDY);
}

function judgeMember({
  name,
  state,
  condition,
  drifted,
  reason,
}: ClusterMemberStatus): StackFinding {
  const ofDrift = drifted.includes("status")
    ? `is ${state}`
    : `has drifted: ${driftedSiteKeys("K0sNode", drifted)}`;
  const what = `The member ${name} ${condition === "gone" ? "is gone" : ofDrift}`;
  return asFault("drift", name, reason === "" ? what : `${what}: ${reason}`, DRIFT_REMEDY);
}

/** The warnings of the provider, each once. The provider says which of them are faults. */
export function findReportedTroubles(stack: ObservedStack): StackFinding[] {
  const outage = traceHostOutage(stack);
  const found = new Map<string, StackFinding>();
  for (const { resource, text, isFault } of stack.reports) {
    if (!isFault && (found.has(text) || outage.explains(text))) continue;
    const [what = "", ...remedy] = text.split("\n").map((line) => line.trim());
    found.set(text, (isFault ? asFault : asWarning)("health", resource, what, ...remedy));
  }
  return [...found.values()];
}

export function findPendingWork({ unfinished }: ObservedStack): StackFinding[] {
  return unfinished
    .flatMap((one) => knownRows(one))
    .map(({ object, what, remedy }) => asWarning("unfinished", object, what, remedy));
}

export const noteUnreadyWorkload = (one: UnreadyWorkload): StackFinding =>
  asNote("app", one.workload, describeUnreadyWorkload(one));

/**
 * An app that is down is no fault, so that `drift` opens no issue while its pod is replaced. What
 * an operator runs for one node is only a note while that node is down on purpose.
 */
export function findAppTroubles(stack: ObservedStack): StackFinding[] {
  const resting = listNodesDownOnPurpose(stack);
  return knownRows(stack.apps?.unready).map((one) => {
    const isIntended = resting.some((node) => node === one.operatorNode);
    return {
      ...noteUnreadyWorkload(one),
      severity: one.isDown && !isIntended ? "warning" : "note",
    };
  });
}

function listNodesDownOnPurpose({ members }: ObservedStack): string[] {
  return knownRows(members)
    .filter(
      ({ state, condition }) =>
        condition === "in maintenance" || ["draining", "drained", "stopped"].includes(state),
    )
    .map(({ name, hostName = name }) => hostName);
}
