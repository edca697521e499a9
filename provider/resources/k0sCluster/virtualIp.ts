/** A virtual IP that is new must be free in the LAN. */
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { isController } from "../../../contract/names";
import type { Context } from "../../lifecycle/resource";
import { refuseUsedAddress } from "../shared/lan";

/** `exists`: the cluster has been created. Without `before`, it may have the address already. */
export async function refuseUsedVirtualIp(
  context: Context,
  { virtualIp, addressCheck, members, caFingerprint }: Inputs,
  before: Inputs | undefined,
  exists: boolean,
): Promise<void> {
  if (virtualIp === undefined || [before?.virtualIp, before?.endpoint].includes(virtualIp)) return;
  if (before === undefined && (exists || caFingerprint !== undefined)) return;
  const host = Object.values(members).find(
    (member) => isController(member.role) && context.pool.closed(member.host) === undefined,
  )?.host;
  if (host === undefined) return;
  const question = { subject: "the cluster", key: "api.virtualIp", address: virtualIp, mac: "" };
  await refuseUsedAddress(context, { host, ...question, mode: addressCheck });
}
