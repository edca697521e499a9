/** Reports before any change what would stop or delay a drain. Only reads. */
import { vmHostName } from "../../../base/clusterConfig";
import { ProviderError, isUnanswered } from "../../../base/errors";
import { within } from "../../../base/wait";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import type { Call } from "../../../clients/host/operation";
import { nameList, otherSchedulableNodes } from "../../../clients/k0s/members";
import type { KubeApi } from "../../../clients/kube/client";
import { withKubeErrors } from "../../../clients/kube/failure";
import type { DisruptionBudget, Pod } from "../../../clients/kube/objects";
import type { PersistentVolume } from "../../../clients/kube/volumes";
import type { FaultAndRemedy } from "../../../contract/faults";
import { withRemedyBelow } from "../../../contract/faults";
import { isController } from "../../../contract/names";
import { list } from "../../../contract/plural";
import { describeStall, observeStalls } from "../../../observation/stalls";
import { areAllStopped } from "../../../observation/stoppedCluster";
import type { Context } from "../../lifecycle/resource";
import { forecastDrain } from "../../rollout/drainForecast";
import type { DrainForecast } from "../../rollout/drainForecast";
import { budgetsOf } from "../../rollout/podRules";
import { refuseEtcdAlarm } from "./alarms";
import { reportEndingPods } from "./endingPods";

/**
 * Runs a short check. If the API does not answer, it warns that `what` was not checked, and does
 * not fail: the change may be what brings the API back.
 */
export async function ifClusterAnswers(
  context: Context,
  who: string,
  what: string,
  work: (call: Call) => Promise<void>,
): Promise<void> {
  const { name } = context.pool.cluster().config;
  try {
    await withKubeErrors(who, name, () => work(within(context, ANSWER_SECONDS)));
  } catch (error) {
    if (context.signal.aborted || !isUnanswered(error)) throw error;
    warnOfSkippedCheck(context, who, what);
  }
}

export function warnOfSkippedCheck({ log, urn }: Context, who: string, what: string): void {
  log.warning(urn, `${who}: not checked, because the API does not answer: ${what}`);
}

interface DrainedMember {
  name: string;
  hostName: string;
  /** A controller stays without its node. */
  isLeaving?: boolean;
  /** Only k0s restarts. */
  keepsContainers?: boolean;
}

/**
 * Checks the drain of members that go down together and stay in the cluster. `condition`: they go
 * down only then, so a refusal is a warning.
 */
export async function checkDrainBeforeRestart(
  context: Context,
  members: readonly DrainedMember[],
  condition?: string,
): Promise<void> {
  if (areAllStopped(context)) return;
  // While this run moves pods, the counts of budgets change. The drain makes its own checks.
  if (context.pool.rollout().goingDown.size > 0) return;
  const cluster = context.pool.cluster();
  const who = list(nameList(members));
  await ifClusterAnswers(
    context,
    who,
    "the pods, the PVCs and the budgets of the drain",
    async (call) => {
      const { nodes } = await cluster.observe(call);
      const targets = otherSchedulableNodes(members, await cluster.members(call)).map((one) => ({
        ...one,
        node: nodes.get(vmHostName(cluster.config, one.name)),
      }));
      const ready = members.filter(({ hostName }) => nodes.get(hostName)?.isReady === true);
      const isLeaving = members.some((one) => one.isLeaving === true);
      const names = nameList(ready);
      // A node is cordoned even if no other node takes its pods.
      if (ready.length > 0 && condition === undefined) {
        await refuseEtcdAlarm(call, cluster, `${list(names)} cannot be drained`);
      }
      const shutdown = {
        nodes: members.flatMap(({ hostName }) => nodes.get(hostName) ?? []),
        isLeaving,
        ...(members.every((one) => one.keepsContainers === true) && { onlyTo: targets }),
      };
      await reportEndingPods(context, call, shutdown, condition);
      if (ready.length === 0 || (targets.length === 0 && !isLeaving)) return;
      const api = await cluster.api(call);
      const lists = await Promise.all(ready.map(({ hostName }) => api.listPods(hostName)));
      const pods = lists.flat();
      const budgets = pods.length === 0 ? [] : await api.listBudgets();
      const volumes = await listVolumesUnderBudgets(api, pods, budgets);
      const rules = cluster.config.drain;
      const forecast = forecastDrain({ pods, budgets, volumes, targets, rules, isLeaving });
      reportDrainForecast(context, names, forecast, condition);
      if (pods.length > 0) await refuseDrainWhileStalled(context, names, condition);
    },
  );
}

/**
 * Without the controller manager or the scheduler, nothing replaces an evicted pod. A controller
 * may still go down, because its restart is the repair.
 */
export async function refuseDrainWhileStalled(
  context: Context,
  names: readonly string[],
  condition?: string,
): Promise<void> {
  const { members } = context.pool.cluster().config;
  if (names.some((name) => isController(members[name]?.role))) return;
  const refusals = (await observeStalls(context, "leaders")).map((stall) => ({
    what: `the stalled ${stall.program} on ${stall.vm}: no evicted pod would start again`,
    remedy: describeStall(stall).remedy.replaceAll("\n", "\n  "),
  }));
  reportDrainForecast(context, names, { refusals: refusals.slice(0, 1), delays: [] }, condition);
}

/** A forecast needs the volumes only if a budget protects a pod that has one. */
export async function listVolumesUnderBudgets(
  api: Pick<KubeApi, "listVolumes">,
  pods: readonly Pod[],
  budgets: readonly DisruptionBudget[],
): Promise<PersistentVolume[]> {
  const isNeeded = pods.some((pod) => pod.pvcs && budgetsOf(pod, budgets).length > 0);
  return isNeeded ? api.listVolumes() : [];
}

/** Warns of delays, and throws for refusals. `names`: the members that are drained. */
export function reportDrainForecast(
  { log, urn, pool }: Context,
  names: readonly string[],
  { refusals, delays }: DrainForecast,
  condition?: string,
): void {
  const who = list(names);
  const { timeoutSeconds } = pool.cluster().config.drain;
  for (const { what, remedy } of delays) {
    const delay = `${who}: the drain waits up to ${timeoutSeconds} s for ${what}`;
    log.warning(urn, withRemedyBelow(delay, remedy));
  }
  if (refusals.length === 0) return;
  const all = (key: keyof FaultAndRemedy): string[] => [
    ...new Set(refusals.map((one) => one[key])),
  ];
  const what = `${who} cannot be drained, because of ${all("what").join("; ")}`;
  const remedy = all("remedy").join(" ");
  if (condition === undefined) throw new ProviderError("checks", what, remedy);
  log.warning(urn, withRemedyBelow(`${condition}: ${what}`, remedy));
}
