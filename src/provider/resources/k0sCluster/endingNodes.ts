/** Refuses a member that stays in the site, but not as the node that has the data of its PVCs. */
import { vmHostName } from "../../../base/clusterConfig";
import { ProviderError } from "../../../base/errors";
import { hostNameByAddress } from "../../../clients/k0s/observed";
import { isWorker } from "../../../contract/names";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import type { Context } from "../../lifecycle/resource";
import { ifClusterAnswers } from "../member/drainCheck";
import {
  adviseToMovePvcs,
  selectUnreplicated,
  HOST_NAME_LABEL,
  findCutOffVolumes,
  listPinnedVolumes,
  namePinnedPvcs,
} from "../../../pvcs/provider";
import { membersOfLastUpdate } from "../member/view";

export function refuseEndingNodesWithData(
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
      const unserved = findCutOffVolumes(volumes, observed.nodes, node, labels);
      const cutOff = await selectUnreplicated(context, call, { ...last, name }, unserved);
      if (cutOff.length === 0) continue;
      const edit = hasNode ? `the host name ${hostName}` : `the role ${member.role}`;
      throw new ProviderError(
        "checks",
        `${name}: ${edit} would cut ${namePinnedPvcs(cutOff)} off from their data`,
        adviseToMovePvcs(context, name, cutOff),
      );
    }
  });
}
