/** The node of a controller that is no longer a worker too. The controller keeps its vote. */
import { isWorker } from "../../../contract/names";
import type { Context } from "../../lifecycle/resource";
import { guestOf } from "../member/view";
import type { Inputs } from "../../../contract/resources/k0sNode";

/** `before`: the inputs of the last update that succeeded, so an interrupted one is repeated. */
export function losesNode({ role }: Pick<Inputs, "role">, before: Inputs | undefined): boolean {
  return before !== undefined && isWorker(before.role) && !isWorker(role);
}

/** Must be called after k0s has restarted without its kubelet. */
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
