/**
 * Names the claims of a member that stays in the site, but not as the same node. Most of these
 * edits are refused by checks that cannot read the cluster, so this warning accompanies them.
 */
import { vmHostName } from "../../../base/clusterConfig";
import { hostNameByAddress } from "../../../clients/k0s/observed";
import { withRemedyBelow } from "../../../contract/faults";
import { isWorker } from "../../../contract/names";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import type { Context } from "../../lifecycle/resource";
import { ifClusterAnswers } from "../member/drainCheck";
import {
  HOST_NAME_LABEL,
  REATTACH_EACH_CLAIM,
  findCutOffVolumes,
  listPinnedVolumes,
  namePinnedClaims,
} from "../member/pinnedVolumes";
import { membersOfLastUpdate } from "../member/view";

export function warnOfEndingNodes(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  const cluster = context.pool.cluster();
  return ifClusterAnswers(context, wanted.name, "whether PVCs lose their node", async (call) => {
    const observed = await cluster.observe(call);
    for (const [name, last] of Object.entries(membersOfLastUpdate(wanted, before))) {
      const member = wanted.members[name];
      const node = observed.nodes.get(hostNameByAddress(last.address, observed) ?? "");
      if (member === undefined || node === undefined) continue;
      const hostName = vmHostName(cluster.config, name);
      const hasNode = isWorker(member.role);
      if (hasNode && hostName === node.name) continue;
      const labels = hasNode ? { ...node.labels, [HOST_NAME_LABEL]: hostName } : undefined;
      const volumes = await listPinnedVolumes(context, call);
      const cutOff = findCutOffVolumes(volumes, observed.nodes, node, labels);
      if (cutOff.length === 0) continue;
      const edit = hasNode ? `the host name ${hostName}` : `the role ${member.role}`;
      const what = `${name}: ${edit} cuts ${namePinnedClaims(cutOff)} off from their data`;
      const remedy = hasNode
        ? `Keep hostName: ${node.name}. Or, after its new join, ${REATTACH_EACH_CLAIM}`
        : "With role: controller+worker and the same host name, the PVCs have it again.";
      context.log.warning(context.urn, withRemedyBelow(`${what}, which stays on its disk`, remedy));
    }
  });
}
