/** The node of the Git server in the cluster. */
import { within } from "../../../base/wait";
import { DRAINED } from "../../../clients/k0s/observed";
import type { Inputs } from "../../../contract/resources/gitSeed";
import type { Context } from "../../lifecycle/resource";
import { nodesExpectedDown } from "../member/view";

/** The limit for reading the server and the cluster. */
export const LOOK_SECONDS = 60;

/**
 * Whether the site stops the node or closes its hypervisor, or an operator has drained the node. If
 * the API does not answer, the node does not count as drained.
 */
export async function mayGitNodeBeDown(
  context: Context,
  { node }: Pick<Inputs, "node">,
): Promise<boolean> {
  if (node === undefined) return false;
  if (nodesExpectedDown(context).has(node)) return true;
  const api = context.pool.cluster().objects(within(context, LOOK_SECONDS));
  const found = await api.get(`/api/v1/nodes/${node}`).catch(() => undefined);
  return found?.metadata.annotations[DRAINED] !== undefined;
}
