/**
 * Checks the members that leave the site: their drains, and what else refers to them. A preview
 * does not call their `K0sNode`s for a deletion. Only reads.
 */
import { ownCommand } from "../../../contract/commands";
import { isController, isWorker } from "../../../contract/names";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { vmHostName } from "../../../base/clusterConfig";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import type { Call } from "../../../clients/host/operation";
import { DRAINED, hostNameByAddress } from "../../../clients/k0s/observed";
import type { K0sState } from "../../../clients/k0s/observed";
import { blockingTaints, parseNodeTaint } from "../../../clients/kube/objects";
import type { KubeNode, Pod, NodeTaint } from "../../../clients/kube/objects";
import { list } from "../../../contract/plural";
import type { Context } from "../../lifecycle/resource";
import { CORDON_ANNOTATION } from "../../rollout/drain";
import { forecastDrain } from "../../rollout/drainForecast";
import { podName } from "../../rollout/podRules";
import { nameUnsavedPaths, parseDiskReport } from "../../../clients/kube/diskReport";
import { FORMER_RECLAIM_LABEL } from "../../../pvcs/contract";
import { DOCS } from "../../../contract/manual";
import type { TargetNode } from "../../../clients/kube/podPlacement";
import { finalizerText, objectsWithFinalizers } from "../k0sNode/finalizers";
import { isMemberWorking } from "../k0sNode/state";
import { refuseEtcdAlarm } from "../member/alarms";
import {
  ifClusterAnswers,
  listVolumesUnderBudgets,
  refuseDrainWhileStalled,
  reportDrainForecast,
} from "../member/drainCheck";
import { reportEndingPods } from "../member/endingPods";
import {
  refuseLeaveWithData,
  HOST_NAME_LABEL,
  fitsNodeLabels,
  hasBoundPvc,
  listPinnedVolumes,
  canVolumeMove,
} from "../../../pvcs/provider";
import { readK0sMember, membersOfLastUpdate } from "../member/view";
import type { Named } from "./stop";

interface LeavingNode extends Named {
  node: KubeNode;
  pods: Pod[];
}

interface Leaves {
  context: Context;
  call: Call;
  wanted: Inputs;
  before: Inputs;
  observed: K0sState;
  nodes: LeavingNode[];
}

/** Refuses members that leave with the data of a PVC, and drains that cannot end. */
export async function checkLeavingMembers(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  const gone = Object.entries(membersOfLastUpdate(wanted, before)).filter(
    ([name]) => wanted.members[name] === undefined,
  );
  if (before === undefined || gone.length === 0) return;
  const cluster = context.pool.cluster();
  const what = `the drain and the data of ${list(gone.map(([name]) => name))}`;
  await ifClusterAnswers(context, wanted.name, what, async (call) => {
    const observed = await cluster.observe(call);
    // By the address: another machine may have joined under the name of a member.
    const leavers = gone.flatMap(([name, member]): Named[] => {
      const hostName = hostNameByAddress(member.address, observed);
      return hostName === undefined ? [] : [{ ...member, name, hostName }];
    });
    const working = leavers.filter((one) => isMemberWorking(one, observed)).map(({ name }) => name);
    if (working.length > 0) await refuseEtcdAlarm(call, cluster, `${list(working)} cannot leave`);
    const api = await cluster.api(call);
    const nodes: LeavingNode[] = [];
    for (const leaver of leavers) {
      warnOfMember(context, leaver, observed);
      const node = observed.nodes.get(leaver.hostName);
      if (node !== undefined) nodes.push({ ...leaver, node, pods: await api.listPods(node.name) });
    }
    for (const [name, member] of gone.filter(([one]) => !nodes.some(({ name }) => name === one))) {
      await checkDataWithoutNode({ context, call, before, observed }, { ...member, name });
    }
    if (nodes.length === 0) return;
    const leaves = { context, call, wanted, before, observed, nodes };
    await checkData(leaves);
    await checkDrains(leaves);
  });
}

function warnOfMember({ log, urn, pool }: Context, leaver: Named, observed: K0sState): void {
  const { name, role } = leaver;
  for (const kept of objectsWithFinalizers(leaver, observed)) {
    log.warning(urn, `${name} leaves, but ${finalizerText(kept)} until its controller removes it`);
  }
  if (!isController(role) || pool.cluster().config.backup === undefined) return;
  log.warning(
    urn,
    `${name} leaves, and a restore needs the controller that made the backup\n` +
      `  After the up, run: ${ownCommand("backup")}`,
  );
}

/** Refuses the loss of data that a PVC needs, and warns of all other data. */
async function checkData({ context, call, observed, nodes }: Leaves): Promise<void> {
  const { log, urn, pool } = context;
  const listed = await listPinnedVolumes(context, call);
  const staying = [...observed.nodes.values()].filter(
    ({ name }) => !nodes.some(({ hostName }) => hostName === name),
  );
  const stranded = listed.filter((volume) => !canVolumeMove(volume, staying));
  for (const leaver of nodes) {
    const own = stranded.filter((one) => fitsNodeLabels(one, leaver.node.labels));
    const bound = own.filter(hasBoundPvc);
    await refuseLeaveWithData(context, call, leaver, bound);
    const released = own.filter(
      (one) => !hasBoundPvc(one) && FORMER_RECLAIM_LABEL in one.metadata.labels,
    );
    const data = {
      pvcs: bound.map(({ spec }) => podName(spec.claimRef)),
      former: [...new Set(released.map(({ spec }) => podName(spec.claimRef)))],
      released: released.map(({ metadata }) => metadata.name),
      osds: leaver.pods.filter(({ labels }) => labels["app"] === "rook-ceph-osd").map(podName),
    };
    const describe = pool.closed(leaver.host) === "forgotten" ? describeLoss : describeLeave;
    for (const text of describe(leaver, data)) log.warning(urn, text);
    const paths = nameUnsavedPaths([parseDiskReport(leaver.node)]);
    if (paths === undefined) continue;
    log.warning(urn, `${leaver.name} leaves, and its pods lose data without a backup: ${paths}`);
  }
}

/** A worker whose Node was deleted still has the volumes that ask for its host name. */
async function checkDataWithoutNode(
  { context, call, before, observed }: Omit<Leaves, "wanted" | "nodes">,
  leaver: Omit<Named, "hostName">,
): Promise<void> {
  if (!isWorker(leaver.role)) return;
  const labels = { [HOST_NAME_LABEL]: vmHostName(before, leaver.name) };
  const own = (await listPinnedVolumes(context, call)).filter(
    (one) =>
      hasBoundPvc(one) &&
      fitsNodeLabels(one, labels) &&
      !canVolumeMove(one, [...observed.nodes.values()]),
  );
  await refuseLeaveWithData(context, call, leaver, own);
}

/** What only one node has: bound PVCs, released volumes with their former PVCs, and OSDs. */
type NodeData = Record<"pvcs" | "former" | "released" | "osds", string[]>;

/** One warning for a node on a forgotten hypervisor, from which nothing can be copied. */
function describeLoss({ name, host }: Named, { pvcs, former, osds }: NodeData): string[] {
  const parts = [
    ...(pvcs.length === 0 ? [] : [`the data of the PVCs ${list(pvcs)}`]),
    ...(former.length === 0 ? [] : [`the released volumes of ${list(former)}`]),
    ...(osds.length === 0 ? [] : [`the replicas of Ceph in ${list(osds)}`]),
  ];
  if (parts.length === 0) return [];
  return [
    `with ${name} on ${host}, the cluster loses ${parts.join("; ")}\n` +
      `  After the up, see what is left to bring back: ${ownCommand("status")}`,
  ];
}

function describeLeave({ name }: Named, { pvcs, former, released, osds }: NodeData): string[] {
  const texts: string[] = [];
  if (former.length > 0) {
    texts.push(
      `${name} leaves with the released volumes of the former PVCs ${list(former)}\n` +
        `  If you do not need them, erase them first: ${ownCommand(`purge ${released.join(" ")}`)}`,
    );
  }
  if (pvcs.length > 0) {
    texts.push(`${name} leaves with the local volumes of the PVCs ${list(pvcs)}`);
  }
  if (osds.length > 0) {
    texts.push(
      `${name} leaves with OSDs of Ceph, which loses their replicas: ${list(osds)}\n` +
        `  Move their data before the up: ${DOCS}/operations.md#retire-a-worker-with-ceph`,
    );
  }
  return texts;
}

async function checkDrains(leaves: Leaves): Promise<void> {
  const { context, call, wanted, nodes } = leaves;
  const drained: LeavingNode[] = [];
  for (const one of nodes) {
    if (one.node.isReady && one.pods.length > 0 && (await runsK0s(context, one))) drained.push(one);
  }
  // Only a node that is drained has running pods.
  const ending = nodes
    .filter(({ host }) => context.pool.closed(host) !== "forgotten")
    .map((one) => ({ ...one.node, isReady: drained.includes(one) }));
  await reportEndingPods(context, call, { nodes: ending, isLeaving: true });
  if (drained.length === 0) return;
  const cluster = context.pool.cluster();
  // k0s removes the budget of CoreDNS when one node is left. Its pods must be able to get there.
  const endsDns =
    !Object.values(wanted.members).some(({ role }) => isWorker(role)) &&
    drained.every(({ node }) => blockingTaints(node).length === 0);
  const api = await cluster.api(call);
  const pods = drained.flatMap((one) => one.pods);
  const budgets = await api.listBudgets();
  const forecast = forecastDrain({
    pods,
    volumes: await listVolumesUnderBudgets(api, pods, budgets),
    budgets: budgets.filter((one) => !endsDns || podName(one) !== "kube-system/coredns"),
    rules: cluster.config.drain,
    targets: targetsOf(leaves),
    isLeaving: true,
  });
  const names = drained.map(({ name }) => name);
  reportDrainForecast(context, names, forecast);
  await refuseDrainWhileStalled(context, names);
}

/** A node counts as Ready for a while after its k0s has stopped. It is not drained then. */
async function runsK0s(context: Context, leaver: Named): Promise<boolean> {
  const { k0s } = await readK0sMember(context, leaver.name, leaver);
  return k0s !== undefined && !isVmDown({ active: k0s.unit });
}

/** The nodes that take pods when all other changes of the run are done: members leave last. */
function targetsOf({ context: { pool }, wanted, before, observed }: Leaves): TargetNode[] {
  const idOf = ({ key, effect }: NodeTaint): string => `${key}:${effect}`;
  return Object.entries(wanted.members).flatMap(([name, { role, running, host }]): TargetNode[] => {
    const node = observed.nodes.get(vmHostName(pool.cluster().config, name));
    const staysDown = pool.closed(host) !== undefined && node?.isReady !== true;
    if (!isWorker(role) || running === false || staysDown || staysCordoned(node)) return [];
    const taintsIn = ({ taints }: Inputs): NodeTaint[] =>
      (taints?.[name] ?? []).map(parseNodeTaint);
    const managed = taintsIn(before).map(idOf);
    const others = (node?.taints ?? []).filter((taint) => !managed.includes(idOf(taint)));
    return [{ barriers: blockingTaints({ taints: [...others, ...taintsIn(wanted)] }), node }];
  });
}

/** `up` ends only the cordons of its own drains. */
const staysCordoned = (node: KubeNode | undefined): boolean =>
  node?.isUnschedulable === true &&
  (node.annotations[CORDON_ANNOTATION] === undefined || node.annotations[DRAINED] !== undefined);
