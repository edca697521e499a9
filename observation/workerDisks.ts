/** Reads the disks of the workers through their guests, to find the data of local volumes. */
import { within } from "../base/wait";
import type { WorkerDisks } from "../clients/apps/localData";
import { ANSWER_SECONDS } from "../clients/host/guest";
import { findGuestPaths } from "../clients/host/reads";
import type { ReadContext } from "./connections";
import { contactGuest } from "./guests";

/** For `locateClaims` and `observeLocalData`. A guest that does not answer is no error. */
export function openWorkerDisks(context: ReadContext, nodes: WorkerDisks["nodes"]): WorkerDisks {
  const { pool } = context;
  return {
    members: pool.cluster().config.members,
    nodes,
    closed: (host) => pool.closed(host),
    async findPaths(name, { host, address }, paths): Promise<Map<string, boolean>> {
      try {
        const { k0s } = await contactGuest(context, { name, host, address });
        if (k0s === undefined) return new Map();
        const guest = pool.guest(host, { name, address });
        return await findGuestPaths(guest, within(context, ANSWER_SECONDS), paths);
      } catch (error) {
        if (context.signal.aborted) throw error;
        return new Map();
      }
    },
  };
}
