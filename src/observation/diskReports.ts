/** Reads what the workers report about their disks and hostPaths. It needs no login to them. */
import { vmNameLookup } from "../base/clusterConfig";
import { within } from "../base/wait";
import { ANSWER_SECONDS } from "../clients/host/guest";
import { parseDiskReport } from "../clients/kube/diskReport";
import type { DiskReport } from "../clients/kube/diskReport";
import type { ReadContext } from "./connections";

export interface MemberDiskReport extends DiskReport {
  /** The name of its VM, or that of a foreign node. */
  vm: string;
}

export async function observeDiskReports(context: ReadContext): Promise<MemberDiskReport[]> {
  const cluster = context.pool.cluster();
  const { nodes } = await cluster.observe(within(context, ANSWER_SECONDS));
  const vmName = vmNameLookup(cluster.config);
  return [...nodes.values()].map((node) => ({
    ...parseDiskReport(node),
    vm: vmName(node.name),
  }));
}
