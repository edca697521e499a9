/** The node that runs the Git server. */
import { memberNames } from "../../base/clusterConfig";
import { DRAINED } from "../../clients/k0s/observed";
import { isSilence } from "../../base/errors";
import { within } from "../../base/wait";
import type { Context } from "../../lifecycle/resource";
import { LOOK_SECONDS, headOf, withServer } from "./server";
import type { Inputs } from "../../../contract/resources/gitSeed";
import { stoppedNodes } from "../seed/apply";

/**
 * Whether the site stops the node or closes its hypervisor, or an operator has drained the node. If
 * the API does not answer, the node does not count as drained.
 */
export async function mayBeDown(context: Context, { node }: Inputs): Promise<boolean> {
  if (node === undefined) return false;
  if (stoppedNodes(context).has(node)) return true;
  const api = context.pool.cluster().objects(within(context, LOOK_SECONDS));
  const found = await api.get(`/api/v1/nodes/${node}`).catch(() => undefined);
  return found?.metadata.annotations[DRAINED] !== undefined;
}

/** Whether the server does not answer because of its node. */
export async function isDown(context: Context, wanted: Inputs): Promise<boolean> {
  if (!(await mayBeDown(context, wanted))) return false;
  try {
    await withServer(context, wanted, LOOK_SECONDS, headOf);
    return false;
  } catch (error) {
    return isSilence(error);
  }
}

export function notPushed({ pool }: Context, { repository, node = "" }: Inputs): string {
  const { config } = pool.gitOps().cluster;
  const host = config.members[memberNames(config)(node)]?.host;
  const what = `${repository}: nothing is pushed, because the node ${node} of the Git server`;
  if (host === undefined || pool.closed(host) !== "forgotten") {
    return `${what} is stopped or drained. An up pushes as soon as the node is back`;
  }
  return (
    `${what} was on ${host}, which has forget: true. Set another worker as ` +
    "gitops.seeds.gitea.node, and see docs/gitops.md#a-lost-volume-of-gitea"
  );
}
