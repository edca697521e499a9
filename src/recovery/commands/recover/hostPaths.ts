/** Names the data in hostPaths that a recovery cannot bring back. Pure. */
import { vmHostName } from "../../../base/clusterConfig";
import { nameUnsavedPaths } from "../../../clients/kube/diskReport";
import type { DiskReport } from "../../../clients/kube/diskReport";
import type { ClusterConfig } from "../../../contract/resources/config";

/** `reports`: those in the running cluster, or in its backup. */
export function describeLostHostPaths(
  cluster: ClusterConfig | undefined,
  lostVms: readonly string[],
  reports: readonly DiskReport[] = [],
): string[] {
  const lostNodes = lostVms.map((vm) => (cluster ? vmHostName(cluster, vm) : vm));
  const names = nameUnsavedPaths(reports.filter(({ node }) => lostNodes.includes(node)));
  return names === undefined ? [] : [`No backup has what pods have written to ${names}.`];
}
