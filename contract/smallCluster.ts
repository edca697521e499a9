/** Clusters of one or two controllers, which have no quorum while any controller is down. Pure. */
import { isController } from "./names";
import type { K0sRole } from "./names";

/** Whether the site stops the API of such a cluster, with `running: false` for a controller. */
export function stopsApi(
  members: readonly { role?: K0sRole | undefined; running?: boolean | undefined }[],
): boolean {
  const controllers = members.filter(({ role }) => isController(role));
  return controllers.length <= 2 && controllers.some(({ running }) => running === false);
}
