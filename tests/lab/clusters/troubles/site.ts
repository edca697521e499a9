/** The small cluster of the troubles: the controller c1, and the workers w1 and w2. */
import { clusterSite } from "../../cluster";
import { SiteCopy } from "../../site";

export const site = new SiteCopy(true);
export const SMALL_CLUSTER = clusterSite({ controllers: 1, workers: 2 });

/** Gives the volume of c1 this size in all later sites. */
export function growController(size: string): void {
  SMALL_CLUSTER["vms.c1.volumes.var.size"] = size;
}

/** Gives c1 this address in all later sites. */
export function readdressController(ip: string): void {
  SMALL_CLUSTER["vms.c1.ip"] = ip;
}

/** Writes the site of this cluster with these changes. */
export const siteWith = (changes: Record<string, unknown> = {}): Promise<void> =>
  site.set({ ...SMALL_CLUSTER, ...changes });
