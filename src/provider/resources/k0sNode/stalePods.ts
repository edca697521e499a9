/**
 * Replaces the pods that keep old DNS settings of their node after a live switch.
 *
 * An example: a nameserver changes. Before the switch, an annotation of the node records
 * the guest's settings. After it, they differ, so the pods that have copied them are stale. CoreDNS
 * is evicted, an app gets a warning, and the annotation is removed.
 *
 * The pods are evicted, because a rolling update can wait forever for a second node.
 */
import { ProviderError, errorText } from "../../../base/errors";
import { PollAgain, poll, within } from "../../../base/wait";
import type { GuestFacts } from "../../../clients/host/facts/guestFacts";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { awaitClusterState } from "../../../clients/k0s/waiting";
import type { KubeApi } from "../../../clients/kube/client";
import { ApiFailure, isMultiplePdbError, isTooManyRequests } from "../../../clients/kube/failure";
import { parsePod } from "../../../clients/kube/objects";
import type { KubeNode, Pod } from "../../../clients/kube/objects";
import { podsApiPath } from "../../../clients/kube/podPaths";
import {
  POD_SETTINGS_KEY,
  nextPodSettingsRecord,
  ownServicePods,
  readPodSettingsRecord,
  usesNodeNameservers,
} from "../../../clients/kube/podSettings";
import type {
  OwnServicePod,
  PodEviction,
  PodSettingsRecord,
} from "../../../clients/kube/podSettings";
import { withRemedyBelow } from "../../../contract/faults";
import { isWorker } from "../../../contract/names";
import { list, shortList } from "../../../contract/plural";
import type { Inputs } from "../../../contract/resources/k0sNode";
import type { Context } from "../../lifecycle/resource";
import { asTargetNode, toleratesSomeTarget } from "../../../clients/kube/podPlacement";
import { podName } from "../../rollout/podRules";
import { ifClusterAnswers } from "../member/drainCheck";
import { findVm, secondsOf, vmChange } from "./vm";
import type { FoundMemberVm } from "./vm";

/** How many pods one message names. */
const NAMED = 20;
/** How long a budget may hold a pod. While the other replica has no node, it does so for good. */
const BUDGET_SECONDS = 60;
const RETRY_MS = 2_000;

const isLiveSwitchOfNode = ({ role }: Inputs, found: FoundMemberVm): boolean =>
  isWorker(role) && vmChange(found) === "live";

/** What new nameservers mean for the pods of the node, for the plan. Empty: nothing. */
export async function explainStalePods(
  context: Context,
  member: Inputs,
  found: FoundMemberVm,
  before: Inputs | undefined,
): Promise<string> {
  if (member.nameservers === undefined || !isLiveSwitchOfNode(member, found)) return "";
  // Older releases have not recorded them, and a skipped update records what it has not applied.
  const recorded = before?.closure === found.state.system ? before.nameservers : undefined;
  const old =
    recorded?.join(" ") ??
    (await readGuest(context, member).catch(() => undefined))?.podSettings?.["nameserver"];
  if (old === undefined || old === member.nameservers.join(" ")) return "";
  const parts: string[] = [];
  await ifClusterAnswers(context, member.name, "which pods keep the old nameservers", async () => {
    const readers = (await listRunningPods(context, member)).filter(usesNodeNameservers);
    const own = ownServicePods(readers);
    const others = readers.filter((pod) => !own.some((one) => one.pod === pod)).map(podName);
    if (own.length > 0) parts.push(`pods of ${titles(own)} are replaced for the new nameservers`);
    if (others.length > 0) parts.push(`the old nameservers stay in ${shortList(NAMED, others)}`);
  });
  return parts.join("; ");
}

/** Runs the change of a VM. Before a live switch, it records the settings that the pods have. */
export async function withPodSettingsRecord(
  context: Context,
  member: Inputs,
  found: FoundMemberVm,
  change: () => Promise<void>,
): Promise<void> {
  if (!isLiveSwitchOfNode(member, found)) return change();
  // The switch itself reports a guest that does not answer.
  const facts = await readGuest(context, member).catch(() => undefined);
  if (facts?.podSettings === undefined) return change();
  await awaitEarlierNodes(context, member, facts);
  await recordStalePods(context, member, facts).catch((error: unknown) => {
    if (!(error instanceof ApiFailure)) throw error;
    // The switch may be what repairs an API that takes no writes.
    const what = `${member.name}: its pods are not checked for old DNS settings`;
    context.log.warning(context.urn, `${what}: ${errorText(error)}`);
  });
  try {
    await change();
  } catch (error) {
    // If this fails too, the next run removes the record.
    await removeRecordAfterRollback(context, member).catch(() => undefined);
    throw error;
  }
}

/**
 * Keeps new nameservers from this node while another one waits for a successor with them. After a
 * failed run, any node can get the slot first.
 */
async function awaitEarlierNodes(
  context: Context,
  member: Inputs,
  facts: GuestFacts,
): Promise<void> {
  const wanted = member.nameservers?.join(" ");
  if (wanted === undefined || wanted === facts.podSettings?.["nameserver"]) return;
  for (const [hostName, node] of (await context.pool.cluster().observe(context)).nodes) {
    const record = readPodSettingsRecord(node);
    if (record?.eviction === undefined || record.settings["nameserver"] !== wanted) continue;
    const onThatNode = { ...member, hostName };
    const ready = await listReady(context, onThatNode, record.eviction);
    // A budget may have held the pod.
    if (ready.includes(record.eviction.uid)) continue;
    await awaitSuccessor(context, onThatNode, record.eviction);
  }
}

async function removeRecordAfterRollback(context: Context, member: Inputs): Promise<void> {
  if (context.signal.aborted || (await findVm(context, member))?.state.status !== "ready") return;
  const found = await recordStalePods(context, member, await readGuest(context, member));
  if (found?.stale.length === 0 && found.record.eviction === undefined) {
    await writeRecord(context, member, undefined);
  }
}

/** For a node with a record: replaces our stale pods one at a time, and warns of the others. */
export async function replaceStalePods(context: Context, member: Inputs): Promise<void> {
  const found = await recordStalePods(context, member, await readGuest(context, member));
  if (found === undefined) return;
  const { record } = found;
  if (record.eviction !== undefined) await awaitSuccessor(context, member, record.eviction);
  const replaced: OwnServicePod[] = [];
  for (const one of ownServicePods(found.stale).filter(({ pod }) => canReturn(pod, found.node))) {
    if (await replacePod(context, member, one, record)) replaced.push(one);
  }
  const { log, urn } = context;
  if (replaced.length > 0) {
    log.info(urn, `${member.name}: replaced pods of ${titles(replaced)} for its new DNS settings`);
  }
  const left = found.stale.filter((pod) => !replaced.some((one) => one.pod === pod)).map(podName);
  if (left.length > 0) {
    const what = `${member.name}: these pods keep its old DNS settings: ${shortList(NAMED, left)}`;
    const remedy = "Replace each when it may restart: kubectl -n NAMESPACE delete pod NAME";
    log.warning(urn, withRemedyBelow(what, remedy));
  }
  await writeRecord(context, member, undefined);
}

const titles = (pods: readonly OwnServicePod[]): string =>
  list([...new Set(pods.map(({ title }) => title))]);

/** Whether the node takes the successor of the pod. No other node may have room for it. */
const canReturn = (pod: Pod, node: KubeNode): boolean =>
  (pod.controller === "DaemonSet" || !node.isUnschedulable) &&
  toleratesSomeTarget(pod, [asTargetNode(node)]);

/** Evicts the pod, and waits until its successor is ready. False if a budget holds it. */
async function replacePod(
  context: Context,
  member: Inputs,
  { pod, labelSelector }: OwnServicePod,
  record: PodSettingsRecord,
): Promise<boolean> {
  const { uid, namespace, name } = pod;
  const service = { namespace, labelSelector, isOfDaemonSet: pod.controller === "DaemonSet" };
  const readyBefore = await listReady(context, member, service);
  const eviction = { uid, name, ...service, readyBefore };
  // A pod that was broken may stay so for another reason.
  const wasReady = readyBefore.includes(uid);
  if (wasReady) await writeRecord(context, member, { ...record, eviction });
  context.status(`replacing the pod ${podName(pod)}`);
  if (!(await evictWithinBudget(context, pod))) return false;
  if (wasReady) await awaitSuccessor(context, member, eviction);
  return true;
}

/** The uids of the ready pods of a service. For a DaemonSet, only those on this node. */
async function listReady(
  context: Context,
  { hostName }: Inputs,
  service: Pick<PodEviction, "namespace" | "labelSelector" | "isOfDaemonSet">,
): Promise<string[]> {
  const onNode = { fieldSelector: `spec.nodeName=${hostName}` };
  const query = { labelSelector: service.labelSelector, ...(service.isOfDaemonSet && onNode) };
  const objects = context.pool.cluster().objects(within(context, ANSWER_SECONDS));
  const all = await objects.list(podsApiPath(service.namespace), query);
  return all.map(parsePod).flatMap(({ uid, isReady }) => (isReady ? uid : []));
}

async function awaitSuccessor(
  context: Context,
  member: Inputs,
  eviction: PodEviction,
): Promise<void> {
  const { namespace, labelSelector, readyBefore } = eviction;
  let isBack = false;
  await awaitClusterState(context, context.pool.cluster(), {
    name: member.name,
    what: `the successor of the pod ${podName(eviction)} is ready`,
    seconds: secondsOf(context, member),
    until: () => isBack,
    act: async () => {
      const ready = await listReady(context, member, eviction);
      isBack = ready.some((uid) => !readyBefore.includes(uid));
    },
    remedy:
      `Check the nameservers, and kubectl -n ${namespace} describe pods -l ${labelSelector}. ` +
      "Then run up again. To leave the pods of the node as they are instead: " +
      `kubectl annotate node ${member.hostName} ${POD_SETTINGS_KEY}-`,
  });
}

function evictWithinBudget(context: Context, pod: Pod): Promise<boolean> {
  const seconds = Math.min(BUDGET_SECONDS, context.pool.cluster().config.drain.timeoutSeconds);
  return poll({ signal: context.signal, pauseMs: RETRY_MS }, async ({ waitedMs }) => {
    await context.pool.clusterLock.confirm();
    try {
      await (await connect(context)).evict(pod);
      return true;
    } catch (error) {
      if (!isTooManyRequests(error) && !isMultiplePdbError(error)) throw error;
      if (waitedMs() + RETRY_MS > seconds * 1000) return false;
      return new PollAgain(() => new ProviderError("checks", `a budget holds ${podName(pod)}`));
    }
  });
}

/** Compares the guest with the record of its node, and writes the result. Undefined: no node. */
async function recordStalePods(
  context: Context,
  member: Inputs,
  { bootId, podSettings: settings = {} }: GuestFacts,
): Promise<{ node: KubeNode; record: PodSettingsRecord; stale: Pod[] } | undefined> {
  const node = (await context.pool.cluster().observe(context)).nodes.get(member.hostName);
  if (node === undefined) return undefined;
  const pods = await listRunningPods(context, member);
  const record = nextPodSettingsRecord(node, { bootId, settings }, pods);
  if (JSON.stringify(record) !== node.annotations[POD_SETTINGS_KEY]) {
    await writeRecord(context, member, record);
  }
  return { node, record, stale: pods.filter(({ uid }) => record.stale.includes(uid)) };
}

async function writeRecord(
  context: Context,
  { hostName }: Inputs,
  record: PodSettingsRecord | undefined,
): Promise<void> {
  const annotations = { [POD_SETTINGS_KEY]: record === undefined ? null : JSON.stringify(record) };
  await (await connect(context)).patchNode(hostName, { annotations });
}

/** Leaves out static pods, which the API cannot replace. k0s has one, and it uses addresses. */
async function listRunningPods(context: Context, { hostName }: Inputs): Promise<Pod[]> {
  const pods = await (await connect(context)).listPods(hostName);
  return pods.filter((pod) => !pod.isFinished && !pod.isTerminating && !pod.isMirror);
}

const connect = (context: Context): Promise<KubeApi> =>
  context.pool.cluster().api(within(context, ANSWER_SECONDS));

const readGuest = (context: Context, { host, name, address }: Inputs): Promise<GuestFacts> =>
  context.pool.guest(host, { name, address }).readAgain(within(context, ANSWER_SECONDS));
