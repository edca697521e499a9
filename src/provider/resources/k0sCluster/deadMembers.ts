/**
 * Removes dead members that have left the site, before other members change. Pulumi deletes their
 * `K0sNode`s last, and not at all after a failed step. Until then, they would count as down and
 * block all other changes.
 */
import { isController } from "../../../contract/names";
import { isHostForgotten, withForgetRemedy, refuseIfClosed } from "../../lifecycle/closedHosts";
import { withKubeErrors } from "../../../clients/kube/failure";
import { hostNameByAddress, isMemberHealthy } from "../../../clients/k0s/observed";
import type { Context } from "../../lifecycle/resource";
import { retryWhileLate } from "../shared/slots";
import { refuseLeaveOfUnreplicated } from "../../../pvcs/provider";
import { abortControllerJoin, probeAndLeaveCluster } from "../k0sNode/leave";
import type { LeavingMember } from "../k0sNode/leave";
import type { Inputs } from "../../../contract/resources/k0sCluster";

/**
 * Removes dead members that are in `before`, the inputs of the last update, but not in the site.
 * Healthy members stay until their replacements have joined. Then their `K0sNode`s remove them.
 */
export async function removeDeadMembers(
  context: Context,
  { name: cluster, members }: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  // A renamed member keeps its address.
  const kept = new Set(Object.values(members).map(({ address }) => address));
  for (const [vm, { host, address, role }] of Object.entries(before?.members ?? {})) {
    if (members[vm] !== undefined || kept.has(address)) continue;
    const member = { cluster, name: vm, hostName: vm, host, address, role };
    const remove = (): Promise<void> => removeIfDead(context, member);
    await withKubeErrors(vm, cluster, () => retryWhileLate(context, remove));
  }
}

async function removeIfDead(context: Context, member: LeavingMember): Promise<void> {
  const cluster = context.pool.cluster();
  const { name, host, address, role } = member;
  const observed = await cluster.observeAgain(context);
  const hostName = hostNameByAddress(address, observed);
  if (hostName === undefined) {
    // etcd accepts only one member without a vote, so an interrupted join would block all others.
    if (isController(role)) await abortControllerJoin({ call: context, cluster, wanted: member });
    return;
  }
  // A member on a forgotten host must be down. This fails now if it is not, because its K0sNode
  // would be removed last, and fail then.
  if (!isHostForgotten(context, { host }) && isMemberHealthy(hostName, role, observed)) return;
  context.status(`${name} is dead and is removed`);
  await withForgetRemedy({ host }, async () => {
    if (!isHostForgotten(context, { host })) refuseIfClosed(context, { host }, "removed");
    await refuseLeaveOfUnreplicated(context, { ...member, hostName });
    await probeAndLeaveCluster(context, { ...member, hostName });
  });
}
