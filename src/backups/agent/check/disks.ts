/** Finds the workers whose disks fill up, or whose pods keep data in memory. */
import type { BackupCheckFault } from "../../clients/check";
import {
  DISK_REPORT_ANNOTATION,
  describeSilentDiskWatch,
  isDiskWatchSilent,
  parseDiskReport,
} from "../../../clients/kube/diskReport";
import type { KubeObject } from "../../../clients/kube/objectClient";
import { parseKubeNode } from "../../../clients/kube/objects";
import type { KubeNode } from "../../../clients/kube/objects";

/**
 * `watched`: the host names of the workers that must report. A node that is down has a fault of its
 * own, or is stopped on purpose. Pure.
 */
export const findDiskFaults = (
  nodes: readonly KubeObject[],
  watched: readonly string[],
  now: number,
): BackupCheckFault[] =>
  nodes.map(parseKubeNode).flatMap((one) => (one.isReady ? judgeNode(one, watched, now) : []));

function judgeNode(found: KubeNode, watched: readonly string[], now: number): BackupCheckFault[] {
  const report = parseDiskReport(found);
  const { node, shortages, inMemory, lost } = report;
  const faults: BackupCheckFault[] = [];
  // Of an imported worker, only the kubelet tells of a full disk.
  if (shortages.length > 0 || found.hasDiskPressure) faults.push({ kind: "disk", node, shortages });
  if (inMemory.length > 0) faults.push({ kind: "memory", node, paths: inMemory });
  if (lost.length > 0) faults.push({ kind: "erased", node, paths: lost });
  const mustReport =
    DISK_REPORT_ANNOTATION in found.annotations ||
    watched.some((one) => one.toLowerCase() === node);
  if (mustReport && isDiskWatchSilent(report, now)) {
    faults.push({ kind: "broken", cause: describeSilentDiskWatch(node) });
  }
  return faults;
}
