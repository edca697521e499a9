/**
 * A new address or host name of a controller. etcd identifies it by them, so it must leave and join
 * again. `K0sNode` refuses the change with that remedy. These controllers cannot simply leave.
 */
import { isController } from "../../../contract/names";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { vmHostName } from "../../../base/clusterConfig";
import { ProviderError } from "../../../base/errors";
import type { Context } from "../../lifecycle/resource";
import { ONLY_CONTROLLER_GUIDE } from "../../rollout/planText";
import { readK0sMember, membersOfLastUpdate } from "../member/view";
import type { MemberInputs } from "../member/view";

/** Refuses the change for the only controller, and for the one that is the endpoint. */
export async function refuseNewEtcdIdentity(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  const controllers = Object.entries(membersOfLastUpdate(wanted, before)).filter(([, { role }]) =>
    isController(role),
  );
  for (const [name, member] of controllers) {
    const other = controllers.find(([vm]) => vm !== name)?.[1];
    if (other !== undefined && member.address !== before?.endpoint) continue;
    const change = await changeOf(context, name, member, wanted.members[name]);
    if (change === undefined) continue;
    if (other === undefined) throw ofOnlyController(name, change);
    throw new ProviderError(
      "input",
      `${name}: ${change}: it must leave the cluster for that, but it is the endpoint of the API`,
      `Revert the change, set cluster.api.endpoint: ${other.address}, and run up. Then remove ` +
        `the role of ${name}, with its labels and taints, run up, and set them again with the ` +
        "new value.",
    );
  }
}

function ofOnlyController(name: string, change: string): ProviderError {
  return new ProviderError(
    "input",
    `${name}: ${change}: etcd identifies the only controller by it; nothing was changed`,
    "Revert the change, add a second controller, set cluster.api.endpoint to its address, and " +
      `run up. Then ${name} can leave, and join again with the new value: ${ONLY_CONTROLLER_GUIDE}`,
  );
}

/** In the words of the site. Undefined if nothing changes, or if the guest has no data to keep. */
async function changeOf(
  context: Context,
  name: string,
  recorded: MemberInputs,
  wanted: MemberInputs | undefined,
): Promise<string | undefined> {
  if (wanted === undefined) return undefined;
  const { address } = recorded;
  const { k0s } = await readK0sMember(context, name, { ...wanted, address });
  if (k0s?.hasData !== true) return undefined;
  if (wanted.address !== address) return `ip cannot change from ${address} to ${wanted.address}`;
  const members = Object.entries(k0s.etcdMembers ?? {});
  const from = members.find(([, url]) => url.startsWith(`https://${address}:`))?.[0].toLowerCase();
  const to = vmHostName(context.pool.cluster().config, name);
  return from === undefined || from === to
    ? undefined
    : `hostName cannot change from ${from} to ${to}`;
}
