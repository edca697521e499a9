/** The node of a member: sets its labels and taints, ends a cordon, and removes a former node. */
import { isDeepStrictEqual } from "node:util";
import type { ClusterClient } from "../../../clients/k0s/access";
import { withRemedyBelow } from "../../../contract/faults";
import { announceAgain, hasStoppingLabel } from "../../rollout/announcements";
import { CORDON_ANNOTATION, uncordonNode } from "../../rollout/drain";
import { isConflict } from "../../../clients/kube/failure";
import type { KubeNode } from "../../../clients/kube/objects";
import { labelsAndTaintsPatch, replacedLabels } from "./labelsAndTaints";
import type { K0sState } from "../../../clients/k0s/observed";
import { kubeletRegistration } from "../../../clients/k0s/registration";
import type { Context } from "../../lifecycle/resource";
import { listedOf } from "./state";
import type { Inputs, State } from "./state";
import { retry } from "../../../base/wait";
import { contactGuest, guestOf } from "../../../observation/guests";
import { losesNode } from "./vm";

const CONFLICTS = 5;

/** Applies labels and taints. Uncordons the node if an interrupted drain has left it cordoned. */
export async function updateKubeNode(
  context: Context,
  cluster: ClusterClient,
  wanted: Inputs,
  observed: K0sState,
  recorded: State | undefined,
): Promise<K0sState> {
  const { node } = listedOf(wanted, observed);
  if (node === undefined) return observed;
  if (!(await patchNode(context, cluster, wanted, node, recorded))) return observed;
  return cluster.observe(context);
}

async function patchNode(
  context: Context,
  cluster: ClusterClient,
  wanted: Inputs,
  found: KubeNode,
  recorded: State | undefined,
): Promise<boolean> {
  const api = await cluster.api(context);
  let node = found;
  let isChanged = false;
  // If the site stops the member, the node stays cordoned until its next start.
  const isCordoned = node.annotations[CORDON_ANNOTATION] !== undefined;
  if (wanted.vm?.running !== false && (isCordoned || hasStoppingLabel(node))) {
    node = await (isCordoned ? uncordonNode(api, node.name) : announceAgain(api, node));
    isChanged = true;
  }
  const patchOnce = async (): Promise<boolean> => {
    const patch = labelsAndTaintsPatch(node, wanted, recorded);
    if (patch !== undefined) await api.patchNode(node.name, patch);
    return isChanged || patch !== undefined;
  };
  return retry({ attempts: CONFLICTS }, patchOnce, isConflict, async () => {
    node = (await api.listNodes()).find(({ name }) => name === node.name) ?? node;
  });
}

/**
 * Records changed taints and labels in the guest. A controller that becomes a worker too registers
 * a node without a join, and a kubelet sets its recorded zone again at each start. Skips a guest
 * that does not answer: the API sets them anyway, and each join records them again.
 */
export async function recordLabelsInGuest(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  const registration = kubeletRegistration(wanted);
  if (wanted.imported || isDeepStrictEqual(registration, kubeletRegistration(before ?? {}))) return;
  if ((await contactGuest(context, wanted)).k0s === undefined) return;
  await guestOf(context, wanted).ensureRegistration(context, registration);
}

export function warnOfReplacedLabels(
  context: Context,
  wanted: Inputs,
  observed: K0sState,
  recorded: State | undefined,
): void {
  const { node } = listedOf(wanted, observed);
  const replaced = node === undefined ? [] : replacedLabels(node, wanted, recorded);
  if (replaced.length === 0) return;
  const what = `${wanted.name}: up replaces labels that somebody else has set on its node`;
  const remedy = "To keep them, set them in the site.";
  context.log.warning(context.urn, withRemedyBelow(`${what}: ${replaced.join(", ")}`, remedy));
}

/** Deletes the node of a controller that is no worker any more. k0s must have restarted first. */
export async function removeFormerNode(
  context: Context,
  node: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  if (!losesNode(node, before)) return;
  // Must happen first, because the cluster starts the pods of a deleted node on other nodes.
  if (node.vm?.running !== false) await guestOf(context, node).endContainers(context);
  await (await context.pool.cluster().api(context)).deleteNode(node.hostName);
}
