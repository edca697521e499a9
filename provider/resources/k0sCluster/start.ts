/** The end of a start after stop.ts. `MicroVm` has started the VMs, and an API answers. */
import type { Inputs, State } from "../../../contract/resources/k0sCluster";
import { hasReason } from "../../../base/errors";
import { isListed } from "../../../clients/k0s/observed";
import type { Context } from "../../lifecycle/resource";
import { awaitReady } from "../../rollout/disruption";
import { isIdle } from "../member/data";
import { contact, guestOf } from "../member/view";
import { startedWithApi } from "./plan";
import { openMembers } from "./stop";

/** By then, the cluster has noticed which nodes are down. */
const RETURN_SECONDS = 180;

/**
 * Waits for the members that start. The API still shows their nodes as Ready from before the stop,
 * so nothing else would wait. The `K0sNode` of a member that does not return repairs or reports it.
 */
export async function finishStart(
  context: Context,
  wanted: Inputs,
  { stopping = [] }: State,
  before: Inputs | undefined,
): Promise<void> {
  const names = [...startedWithApi(wanted, before), ...stopping];
  if (names.length === 0) return;
  const [cluster, rollout] = [context.pool.cluster(), context.pool.rollout()];
  const observed = await cluster.observeAgain(context);
  const members = openMembers(context, wanted).filter(
    ({ running, hostName, role }) => running !== false && isListed(hostName, role, observed),
  );
  const call = { ...context, workSeconds: RETURN_SECONDS };
  const returns = members.map(async (member) => {
    // The site has taken back a stop that was interrupted.
    if (stopping.includes(member.name) && isIdle((await contact(context, member)).k0s)) {
      await guestOf(context, member).join(context, { token: "", cluster: wanted.name });
    }
    if (stopping.length === 0 && !names.includes(member.name)) return;
    await awaitReady({ call, cluster, rollout, members: [member], action: "change" }).catch(
      (error: unknown) => {
        if (!hasReason(error, "deadline")) throw error;
      },
    );
  });
  await Promise.all(returns);
}
