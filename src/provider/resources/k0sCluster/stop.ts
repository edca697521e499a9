/**
 * Stops the members of a cluster whose API the site stops. Their `K0sNode`s cannot do it: they come
 * in the order of a start, and none of them knows when the pods of all nodes have ended.
 *
 * An example: the site sets `cluster.running: false` for the controller kc1 and the workers kw1 and
 * kw2, which run Ceph. If kw1 simply shut down, the pods on kw2 could no longer write their data.
 * So:
 * 1. Both workers end the pods that use network volumes, while Ceph still runs.
 * 2. Both end their other containers, including Ceph.
 * 3. The VMs of the workers stop, and then that of kc1.
 *
 * `wanted` are the inputs of this run, and `before` those in Pulumi's state.
 */
import { isController, isWorker } from "../../../contract/names";
import type { ClusterStep } from "../../../contract/notices";
import { list } from "../../../contract/plural";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { stopsAllMembers, stopsApi } from "../../../contract/stoppedCluster";
import { vmHostName } from "../../../base/clusterConfig";
import { ProviderError, isCheckError, isUnanswered, errorText } from "../../../base/errors";
import { refuseOtherOwners, stackOwnership } from "../../../base/ownership";
import { parseRecord } from "../../../base/record";
import { hostOfMember } from "../../../clients/host/vmPlace";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import type { Call } from "../../../clients/host/operation";
import type { K0sGuest } from "../../../clients/k0s/k0sGuest";
import { controllerMembers, nameList, pureWorkers } from "../../../clients/k0s/members";
import { contactGuest, guestOf } from "../../../observation/guests";
import { areAllStopped, apiStoppedError, isApiStopped } from "../../../observation/stoppedCluster";
import type { Context } from "../../lifecycle/resource";
import { disruptMembers } from "../../rollout/disruption";
import { requireConfirmedPvcLosses } from "../../rollout/endingPods";
import type { NodeShutdown } from "../../rollout/endingPods";
import { gateAll } from "../../rollout/gate";
import { ifClusterAnswers, warnOfSkippedCheck } from "../member/drainCheck";
import { reportEndingPods } from "../member/endingPods";
import { apiReady, membersOfLastUpdate } from "../member/view";
import type { ClusterView, MemberInputs } from "../member/view";
import { retryWhileLate } from "../shared/slots";
import { runVmStopScript } from "../vm/start";
import { isMemberImported, reportClusterSteps, startedWithApi, membersWaitingForApi } from "./plan";
import type { Report } from "./plan";

export type Named = MemberInputs & { name: string; hostName: string };

/**
 * The members that a stop or a start can act on, sorted by name and with their host names. It omits
 * those whose hypervisor must not be contacted, as in maintenance.
 */
export function contactableMembers({ pool }: Context, { members }: Inputs): Named[] {
  const { config } = pool.cluster();
  return Object.entries(members)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, member]) => ({ ...member, name, hostName: vmHostName(config, name) }))
    .filter(({ host }) => pool.closed(host) === undefined);
}

/**
 * The members that the site stops together with the API, without imported ones. Empty if the API
 * stays. After an interrupted stop, only the provider's configuration says which they are, and
 * after an interrupted start, only the recorded inputs.
 */
function stoppedWithApi(context: Context, wanted: Inputs): Named[] {
  const { members } = isApiStopped(context) ? context.pool.cluster().config : wanted;
  if (!isApiStopped(context) && !stopsApi(Object.values(members))) return [];
  return contactableMembers(context, wanted).filter(
    (one) => members[one.name]?.running === false && !isMemberImported(one),
  );
}

/**
 * Asks the hypervisors which of the members to stop still run: the work that is left. An
 * unreachable hypervisor fails an `up`. A preview skips it, because other resources report it.
 */
export async function membersLeftToStop(context: Context, wanted: Inputs): Promise<Named[]> {
  const found = stoppedWithApi(context, wanted).map(async (member) => {
    try {
      const host = await hostOfMember(context.pool, context, member);
      const { vms } = await context.pool.get(host).read(context);
      return isVmDown(vms.get(member.name)) ? [] : [{ ...member, host }];
    } catch (error) {
      if (context.pool.isChanging || !isUnanswered(error)) throw error;
      return [];
    }
  });
  return (await Promise.all(found)).flat();
}

/**
 * Refuses, before any change, what cannot work with a stopped API: creating the cluster, adding or
 * changing members, removing members in the run that starts it, and stopping a member whose
 * hypervisor is in maintenance.
 */
export function refuseChangesWhileStopped(
  context: Context,
  wanted: Inputs,
  view: ClusterView,
  before: Inputs | undefined,
): void {
  if (context.pool.config.cluster?.running === false && before === undefined) {
    throw new ProviderError(
      "input",
      `${wanted.name} is not in the state yet, and only running members can create or resume it`,
      "Remove cluster.running: false, and run up. Then set it again.",
    );
  }
  const recorded = membersOfLastUpdate(wanted, before);
  if (startedWithApi(wanted, before).length > 0) refuseStoppedLeave(context, wanted, recorded);
  if (!isApiStopped(context) || before === undefined) return;
  for (const [name, { host, running }] of Object.entries(wanted.members)) {
    const stops = running === false && recorded[name]?.running !== false;
    if (!stops || context.pool.closed(host) === undefined) continue;
    throw new ProviderError(
      "maintenance",
      `${wanted.name} cannot stop: ${name} may run on ${host}, which is in maintenance`,
      `End the maintenance of ${host} first.`,
    );
  }
  const added = Object.keys(wanted.members).filter((name) => recorded[name] === undefined);
  const waiting = added.length > 0 ? added : membersWaitingForApi(wanted, view, before);
  if (waiting.length > 0) throw apiStoppedError(context, list(waiting));
}

/**
 * Refuses to remove members in the run that starts a fully stopped cluster. A member must run to be
 * drained and to leave etcd, but nothing starts a VM that the site no longer has. The preview could
 * not name its data either. Members on forgotten hosts are exempt.
 */
function refuseStoppedLeave({ pool }: Context, wanted: Inputs, recorded: Inputs["members"]): void {
  if (!stopsAllMembers(Object.values(recorded))) return;
  const leaving = Object.entries(recorded).flatMap(([name, { host }]) =>
    name in wanted.members || pool.closed(host) === "forgotten" ? [] : name,
  );
  if (leaving.length === 0) return;
  throw new ProviderError(
    "input",
    `${list(leaving)} cannot leave before the cluster has started`,
    "Keep them in the site for the up that starts the cluster. Then remove them.",
  );
}

/** The members that are Kubernetes nodes, and so have pods to end. */
const nodesIn = (members: readonly Named[]): Named[] =>
  members.filter(({ role }) => isWorker(role));

/**
 * Whether the nodes are drained before they stop. Pods can move only if other members keep running,
 * and the API still answers.
 */
const needsDrain = (context: Context, members: readonly Named[], view: ClusterView): boolean =>
  !areAllStopped(context) && nodesIn(members).length > 0 && apiReady(view) !== undefined;

/**
 * Stops the members that still run, after a drain if their pods can move. Then it discards the
 * cached view of the cluster, which is stale.
 */
export async function stopCluster(
  context: Context,
  wanted: Inputs,
  view: ClusterView,
): Promise<void> {
  const members = await membersLeftToStop(context, wanted);
  await context.pool.clusterLock.confirm();
  const cluster = context.pool.cluster();
  const rollout = context.pool.rollout();
  const stop = (): Promise<void> => stopInOrder(context, members);
  const disruption = { call: context, cluster, rollout, members };
  if (needsDrain(context, members, view)) {
    await disruptMembers({ ...disruption, action: "change", effect: "stop" }, stop);
  } else {
    await checkEndingPods(context, members, view, async (call, shutdown) =>
      requireConfirmedPvcLosses(context, await cluster.api(call), shutdown),
    );
    await stop();
  }
  cluster.forget();
}

/** Runs a check of the pods that the stop ends. A cluster without an API must still stop. */
async function checkEndingPods(
  context: Context,
  members: readonly Named[],
  view: ClusterView,
  check: (call: Call, shutdown: NodeShutdown) => Promise<void>,
): Promise<void> {
  const workers = nodesIn(members);
  if (workers.length === 0) return;
  const who = list(nameList(workers));
  const what = "whether a PVC is being deleted, and goes with its pod";
  if (apiReady(view) === undefined) {
    warnOfSkippedCheck(context, who, what);
    return;
  }
  await ifClusterAnswers(context, who, what, async (call) => {
    const { nodes } = await context.pool.cluster().observe(call);
    await check(call, { nodes: workers.flatMap(({ hostName }) => nodes.get(hostName) ?? []) });
  });
}

/**
 * Ends the pods and then the VMs in the order above, so that storage outlasts its clients. Each
 * step ends on all members before the next begins, and each can be repeated.
 */
async function stopInOrder(context: Context, members: readonly Named[]): Promise<void> {
  let running = members;
  const steps = [
    (guest: K0sGuest) => guest.endStorageClients(context, "files"),
    (guest: K0sGuest) => guest.endStorageClients(context, "all"),
    (guest: K0sGuest) => guest.endContainers(context),
  ];
  // The kubelet of a single node keeps the order itself, and also runs the hooks of the pods.
  for (const step of nodesIn(members).length > 1 ? steps : []) {
    const failed = await endPods(context, nodesIn(running), step);
    // Their kubelets end the pods at the shutdown, while the other nodes still serve volumes.
    await stopVms(context, failed);
    running = running.filter((member) => !failed.includes(member));
  }
  await stopVms(context, pureWorkers(running));
  await stopVms(context, controllerMembers(running));
}

/**
 * Runs one step of ending pods on all nodes at once, and returns those on which it fails. A failure
 * only warns, because a guest that hangs must not keep the cluster running.
 */
async function endPods(
  context: Context,
  nodes: readonly Named[],
  end: (guest: K0sGuest) => Promise<void>,
): Promise<Named[]> {
  const failed: Named[] = [];
  await onAllMembers(nodes, async (node) => {
    const { absence, error: silence } = await contactGuest(context, node);
    try {
      if (absence === "silent") throw silence;
      if (absence === undefined) await retryWhileLate(context, () => end(guestOf(context, node)));
    } catch (error) {
      if (context.signal.aborted) throw error;
      const [why = ""] = errorText(error).split("\n");
      context.log.warning(context.urn, `the pods of ${node.name} end only with its VM: ${why}`);
      failed.push(node);
    }
  });
  return failed;
}

/**
 * Shuts down these VMs through their hypervisors, in parallel within each host's limit. Refuses a
 * VM of another stack.
 */
function stopVms(context: Context, members: readonly Named[]): Promise<void> {
  return onAllMembers(members, async ({ name, host }) => {
    const { records, machineId } = await context.pool.get(host).read(context);
    const record = records.get(`vms/${name}`);
    refuseOtherOwners(stackOwnership(record, context), `${host}: VM ${name}`);
    // The host knows its `MicroVm` as the owner.
    const owner = { ...context, urn: parseRecord(record)?.urn ?? context.urn };
    await runVmStopScript(owner, { host, machineId, name }, "microvm-stop");
  });
}

/**
 * Runs the work for all members at once. It throws the first failure only after all have ended, so
 * that no operation is left running.
 */
export async function onAllMembers<T>(
  members: readonly T[],
  work: (member: T) => Promise<void>,
): Promise<void> {
  const all = members.map(work);
  await Promise.allSettled(all);
  await Promise.all(all);
}

/**
 * Asks the rollout's safety check once why it would refuse to drain these members now, so that the
 * preview can show it. Empty if nothing blocks the drain.
 */
async function blockersOfDrain(context: Context, wanted: readonly Named[]): Promise<string[]> {
  const cluster = context.pool.cluster();
  const rollout = context.pool.rollout();
  try {
    await ifClusterAnswers(context, list(nameList(wanted)), "what blocks the drain", (call) =>
      gateAll({ call, cluster, rollout, wanted, attempts: 1 }, "change"),
    );
    return [];
  } catch (error) {
    if (!isCheckError(error)) throw error;
    return [error.what];
  }
}

/**
 * Describes for the preview what `stopCluster` will do: its steps, what blocks the drain, and the
 * downtime. Undefined if everything is stopped.
 */
export async function reportClusterStop(
  context: Context,
  wanted: Inputs,
  view: ClusterView,
): Promise<Report | undefined> {
  const members = await membersLeftToStop(context, wanted);
  const step = (some: readonly Named[], text: (who: string) => string): ClusterStep[] => {
    const names = nameList(some);
    if (names.length === 0) return [];
    return [{ action: "stop", names, text: text(names.join(", ")), blockers: [] }];
  };
  const stop = (some: readonly Named[]): ClusterStep[] =>
    step(some, (who) => `${who} ${some.length === 1 ? "stops" : "stop"}`);
  const isDrained = needsDrain(context, members, view);
  // A stop without a drain may be urgent, so pods that would not come back only cause a warning.
  await checkEndingPods(context, members, view, (call, shutdown) =>
    reportEndingPods(context, call, shutdown, isDrained ? undefined : "at the next start"),
  );
  const how = `${isDrained ? "after" : "without"} a drain`;
  const ends = step(nodesIn(members), (who) => `the pods on ${who} end ${how}, their storage last`);
  const blockers = isDrained ? await blockersOfDrain(context, members) : [];
  const steps = [
    ...ends.map((one) => ({ ...one, blockers })),
    ...stop(pureWorkers(members)),
    ...stop(controllerMembers(members)),
  ];
  const until = "until the site starts it again";
  const interruption = members.some(({ role }) => isController(role)) ? `it stops ${until}` : "";
  const pods = areAllStopped(context) ? "All disks stay." : "Pods on other nodes keep running.";
  const remark = `The API is unavailable ${until}. ${pods}`;
  const down = nameList(members);
  const downtime = { when: "while the cluster is stopped", down, workers: [], interruptsApi: true };
  const plan = { name: wanted.name, steps, interruption, unread: "", remark };
  return reportClusterSteps(plan, [downtime]);
}
