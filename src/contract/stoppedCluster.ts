/** When a site stops its cluster on purpose: docs/cluster.md#stop-and-start-the-cluster. Pure. */
import { isController } from "./names";
import type { K0sRole } from "./names";

type Vms = readonly { role?: K0sRole | undefined; running?: boolean | undefined }[];

/** Whether the site stops all members, as `cluster.running: false` does. */
export function stopsAllMembers(vms: Vms): boolean {
  const members = vms.filter(({ role }) => role !== undefined);
  return members.length > 0 && members.every(({ running }) => running === false);
}

/** Whether the site stops the API. One or two controllers have no quorum without any of them. */
export function stopsApi(vms: Vms): boolean {
  const controllers = vms.filter(({ role }) => isController(role));
  const isOneOff = controllers.some(({ running }) => running === false);
  return stopsAllMembers(vms) || (isOneOff && controllers.length <= 2);
}
