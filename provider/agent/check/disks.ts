/** Finds the workers whose disks fill up, or whose pods keep data in memory. */
import type { BackupCheckFault } from "../../../clients/backups/check";
import { DISK_REPORT_ANNOTATION, parseDiskReport } from "../../../clients/kube/diskReport";
import type { KubeObject } from "../../../clients/kube/objectClient";
import { parseKubeNode } from "../../../clients/kube/objects";
import { readyCondition } from "./members";

/** A worker renews its report every ten minutes. */
const STALE_MS = 3_600_000;

/** A node that is down has a fault of its own, or is stopped on purpose. Pure. */
export const findDiskFaults = (nodes: readonly KubeObject[], now: number): BackupCheckFault[] =>
  nodes.flatMap((one) => (readyCondition(one)?.status === "True" ? judgeNode(one, now) : []));

function judgeNode(object: KubeObject, now: number): BackupCheckFault[] {
  const found = parseKubeNode(object);
  const { node, time = 0, shortages, inMemory, lost } = parseDiskReport(found);
  const faults: BackupCheckFault[] = [];
  if (shortages.length > 0 || found.hasDiskPressure) faults.push({ kind: "disk", node, shortages });
  if (inMemory.length > 0) faults.push({ kind: "memory", node, paths: inMemory });
  if (lost.length > 0) faults.push({ kind: "erased", node, paths: lost });
  // An imported worker never reports. Only its kubelet tells of a full disk.
  if (!(DISK_REPORT_ANNOTATION in found.annotations)) return faults;
  const readySince = Date.parse(readyCondition(object)?.lastTransitionTime ?? "") || 0;
  if (now - Math.max(time, readySince) > STALE_MS) {
    const cause = `the unit k0s-disk-watch of ${node} has not measured its disks for an hour`;
    faults.push({ kind: "broken", cause });
  }
  return faults;
}
