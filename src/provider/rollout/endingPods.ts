/**
 * Asks the cluster before pods end: would a PVC go with them, and would they come back? The plan
 * and the step ask the same questions. See docs/cluster.md#pods-that-would-not-come-back.
 */
import { ProviderError, UnconfirmedLoss } from "../../base/errors";
import { PollAgain, poll, within } from "../../base/wait";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import { warnCall } from "../../clients/host/operation";
import type { Call } from "../../clients/host/operation";
import type { KubeApi } from "../../clients/kube/client";
import { keepDeletedPvcRemedy } from "../../pvcs/contract";
import { describeRetainedPvc, holdsPvc, isHolderPod } from "../../pvcs/clients";
import type { KubeNode, Pod } from "../../clients/kube/objects";
import { isPvcLossConfirmed } from "../../contract/confirmation";
import type { ConfirmedLosses } from "../../contract/confirmation";
import { describePvcLoss, distinctPvcLosses } from "../../contract/deletedPvcs";
import type { PvcLoss } from "../../contract/deletedPvcs";
import { withRemedyBelow } from "../../contract/faults";
import { list } from "../../contract/plural";
import type { MemberAccess } from "./gate";
import { toleratesSomeTarget } from "../../clients/kube/podPlacement";
import type { TargetNode } from "../../clients/kube/podPlacement";
import { checkReplacements } from "./replacements";
import type { ReplacementFinding } from "./replacements";

/** A call that may cause only the confirmed losses. Plain Pulumi has confirmed none. */
export type ConfirmedCall = Call & { confirmation?: ConfirmedLosses | undefined };

/** Nodes whose pods end together. At a shutdown, the kubelet ends all that a drain has left. */
export interface NodeShutdown {
  nodes: readonly KubeNode[];
  /** The nodes do not come back. */
  isLeaving?: boolean | undefined;
  /** Only k0s restarts, and containers keep running. Only the pods that go to these nodes end. */
  onlyTo?: readonly TargetNode[] | undefined;
}

/** How long a step waits for a webhook that the previous step has moved. */
const SETTLE_SECONDS = 120;
const RETRY_MS = 2_000;

/** A pod that is ending on a working node ends without the step too. */
async function listEndingPods(
  api: Pick<KubeApi, "listPods">,
  { isLeaving = false, onlyTo }: NodeShutdown,
  node: KubeNode,
): Promise<Pod[]> {
  const isEvicted = (pod: Pod, targets: readonly TargetNode[]): boolean =>
    node.isReady && pod.controller !== "DaemonSet" && toleratesSomeTarget(pod, targets);
  return (await api.listPods(node.name))
    .filter((pod) => !pod.isMirror && !isHolderPod(pod) && !(pod.isTerminating && node.isReady))
    .filter((pod) => isLeaving || (!pod.isFinished && (!onlyTo || isEvicted(pod, onlyTo))));
}

/** The PVCs that are being deleted, and that an ending pod holds. */
export async function findPvcLosses(
  api: Pick<KubeApi, "listPods" | "listDeletedPvcs">,
  shutdown: NodeShutdown,
): Promise<PvcLoss[]> {
  const deleted = shutdown.nodes.length === 0 ? [] : await api.listDeletedPvcs();
  if (deleted.length === 0) return [];
  const losses = shutdown.nodes.map(async (node) => {
    const pods = await listEndingPods(api, shutdown, node);
    const held = deleted.filter((pvc) => pods.some((pod) => holdsPvc(pod, pvc)));
    return held.map((pvc) => ({ ...pvc, node: node.name }));
  });
  return distinctPvcLosses((await Promise.all(losses)).flat());
}

/** Throws if a PVC would go that the confirmation of the call lacks. */
export async function requireConfirmedPvcLosses(
  { confirmation }: ConfirmedCall,
  api: Pick<KubeApi, "listPods" | "listDeletedPvcs">,
  shutdown: NodeShutdown,
): Promise<void> {
  const losses = await findPvcLosses(api, shutdown);
  const unlisted = losses.filter((one) => !isPvcLossConfirmed(confirmation, one));
  if (unlisted.length > 0) throw unconfirmedPvcLosses(unlisted);
}

/**
 * Retains the volumes of the Terminating PVCs that the pods of a lost node hold, and says so. These
 * pods have ended, so no plan asks for them. But their objects keep the PVCs until the node goes.
 */
export async function keepVolumesOfLostNode(
  call: Call,
  api: Pick<KubeApi, "retainVolumesHeldOn">,
  node: string,
): Promise<void> {
  const held = await api.retainVolumesHeldOn(node);
  for (const pvc of held) warnCall(call, describeRetainedPvc(pvc));
}

export const unconfirmedPvcLosses = (losses: readonly PvcLoss[]): UnconfirmedLoss =>
  new UnconfirmedLoss(
    `${losses.map(describePvcLoss).join("; ")}. That was not confirmed, so the pod stays`,
    [
      ...losses.map(({ name }) => keepDeletedPvcRemedy(name)),
      "To let it go, delete the pod that uses it. Then repeat the command.",
    ].join("\n  "),
  );

/**
 * What keeps the running pods from coming back. A node that is not Ready has none to protect, so
 * nothing here prevents its repair.
 */
export async function findReplacementObstacles(
  api: KubeApi,
  shutdown: NodeShutdown,
): Promise<ReplacementFinding[]> {
  const ready = shutdown.nodes.filter(({ isReady }) => isReady);
  const pods = await Promise.all(ready.map((node) => listEndingPods(api, shutdown, node)));
  const isReplaced = ({ isFinished, controller }: Pod): boolean =>
    !isFinished && !(shutdown.isLeaving === true && controller === "DaemonSet");
  return checkReplacements(api, pods.flat().filter(isReplaced));
}

export function replacementRefusal(
  who: string,
  findings: readonly ReplacementFinding[],
): ProviderError {
  return new ProviderError(
    "checks",
    `the pods on ${who} stay, because they might not come back: ` +
      findings.map(({ what }) => what).join("; "),
    [...new Set(findings.map(({ remedy }) => remedy))].join("\n  "),
  );
}

export interface ShutdownGuard {
  call: ConfirmedCall;
  cluster: Pick<MemberAccess, "api" | "config">;
  /** The plan has found no refusal, so one is probably the passing effect of an earlier step. */
  waits?: boolean;
  pollMs?: number | undefined;
}

/** Throws unless the pods may end now. Changes nothing. */
export async function requirePodsMayEnd(
  { call, cluster, waits = false, pollMs = RETRY_MS }: ShutdownGuard,
  shutdown: NodeShutdown,
): Promise<void> {
  if (shutdown.nodes.length === 0) return;
  const who = list(shutdown.nodes.map(({ name }) => name));
  const seconds = waits ? Math.min(SETTLE_SECONDS, cluster.config.drain.timeoutSeconds) : 0;
  const deadline = Math.min(call.deadline, Date.now() + seconds * 1000);
  const pace = { name: who, signal: call.signal, deadline, pauseMs: pollMs };
  const warnings = await poll(pace, async () => {
    const api = await cluster.api(within(call, ANSWER_SECONDS));
    const [findings] = await Promise.all([
      findReplacementObstacles(api, shutdown),
      requireConfirmedPvcLosses(call, api, shutdown),
    ]);
    const blocking = findings.filter(({ weight }) => weight !== "warning");
    if (blocking.length === 0) return findings;
    return new PollAgain(replacementRefusal(who, blocking), () =>
      call.status(`waiting until the API server admits new pods for those on ${who}`),
    );
  });
  for (const { what, remedy } of warnings)
    warnCall(call, withRemedyBelow(`${who}: ${what}`, remedy));
}
