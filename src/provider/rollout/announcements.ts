/**
 * Moves the addresses of Services away from nodes that are about to stop. Otherwise, no node would
 * answer for an address until its lease has expired.
 *
 * Example: kw1 announces 192.0.2.200 and is drained for a restart. It gets the label STOPPING,
 * which the policy excludes. Its Cilium releases the lease, kw2 takes it and tells the LAN. Only
 * then kw1 stops. It loses the label when it becomes schedulable again, and can take over from kw2.
 */
import { PollAgain, poll } from "../../base/wait";
import { hasReason, ProviderError } from "../../base/errors";
import { warnCall } from "../../clients/host/operation";
import type { Call } from "../../clients/host/operation";
import { DRAINED } from "../../clients/k0s/observed";
import type { KubeApi } from "../../clients/kube/client";
import { lacksPodNetwork } from "../../clients/kube/duties";
import type { KubeNode } from "../../clients/kube/objects";
import type { LoadBalancerService } from "../../clients/kube/services";
import { STOPPING } from "../../contract/loadBalancer";
import { list, shortList } from "../../contract/plural";

/** A move takes about a second. An agent that has just started may need longer. */
const MOVE_SECONDS = 60;
const POLL_MS = 500;
/** How many Services one message names. */
const NAMED = 5;

export const hasStoppingLabel = ({ labels }: KubeNode): boolean => labels[STOPPING] !== undefined;

/**
 * Labels the nodes, waits until other nodes announce their addresses, and returns the nodes as they
 * are then. Changes nothing if no policy of the cluster reads the label, or if no other node can
 * announce: the addresses then stay as long as possible.
 */
export async function moveServiceAddresses(
  call: Call,
  api: KubeApi,
  nodes: readonly KubeNode[],
  limitSeconds = MOVE_SECONDS,
): Promise<KubeNode[]> {
  if (nodes.length === 0 || !(await api.excludesStoppingNodes())) return [...nodes];
  const names = nodes.map(({ name }) => name);
  const isOther = (node: KubeNode): boolean =>
    !names.includes(node.name) && node.isReady && !hasStoppingLabel(node) && !lacksPodNetwork(node);
  if (!(await api.listNodes()).some(isOther)) return [...nodes];

  const isHere = ({ node = "" }: LoadBalancerService): boolean => names.includes(node);
  const moving = (await api.listBalancedServices()).filter(isHere).map(({ name }) => name);
  const labels = { [STOPPING]: "true" };
  const labelled = await Promise.all(names.map((name) => api.patchNode(name, { labels })));

  // With `externalTrafficPolicy: Local`, no node may be able to announce it until its pod is back.
  const hasMoved = (one: LoadBalancerService): boolean =>
    !isHere(one) && (one.node !== undefined || one.isLocal || !moving.includes(one.name));
  const deadline = Math.min(call.deadline, Date.now() + limitSeconds * 1000);
  await poll({ name: list(names), signal: call.signal, deadline, pauseMs: POLL_MS }, async () => {
    const left = (await api.listBalancedServices()).filter((one) => !hasMoved(one));
    if (left.length === 0) return;
    const services = shortList(
      NAMED,
      left.map(({ name }) => name),
    );
    call.status(`moving the addresses of ${services} to other nodes`);
    const what = `${list(names)}: no other node has taken the addresses of ${services}`;
    const remedy = "They may be unreachable during this change. Check Cilium on the other nodes.";
    return new PollAgain(() => new ProviderError("deadline", what, remedy));
  }).catch((error: unknown) => {
    // The change goes on, because it may be what repairs the announcements.
    if (!hasReason(error, "deadline")) throw error;
    warnCall(call, error.message);
  });
  return labelled;
}

/** Lets the node announce addresses again, unless an operator has drained its hypervisor. */
export async function announceAgain(
  api: Pick<KubeApi, "patchNode">,
  node: KubeNode,
): Promise<KubeNode> {
  if (!hasStoppingLabel(node) || node.annotations[DRAINED] !== undefined) return node;
  return api.patchNode(node.name, { labels: { [STOPPING]: null } });
}
