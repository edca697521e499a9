/**
 * What a recovery records about the VMs that it has replaced or kept. The marks are on each host,
 * in the cluster, and in the tags of the cluster's backups, so that they outlive the state. Pure.
 *
 *     kc1@1798977600              a VM kc1 from before that second is abandoned
 *     kw1@1798977600=1798000000   so is a kw1, except the one whose disks were made at that second
 */
import { getOrCreate } from "./collections";

/** Of the namespace kube-system. scripts/guests/k0s-upload.sh makes tags of it. */
export const VM_MARKS_ANNOTATION = "pulumi-microvm/vm-marks";

/** Of the same namespace: since when the cluster is a line of its own. k0s-retain.sh sets it. */
export const CLUSTER_RESTORED_ANNOTATION = "pulumi-microvm/restored";

/** Times are seconds since the epoch, by the clocks of the hosts. */
export interface VmMark {
  vm: string;
  at: number;
  /** The birth of the VM that the owner has kept. Absent: the recovery has made a new one. */
  born?: number | undefined;
}

/** Ignores words that are no marks, such as a user's tags. */
export function parseVmMarks(text: string): VmMark[] {
  return text.split(",").flatMap((word) => {
    const [, vm, at, born] = /^([a-z0-9-]+)@(\d{1,12})(?:=(\d{1,12}))?$/.exec(word) ?? [];
    if (vm === undefined) return [];
    return { vm, at: Number(at), ...(born !== undefined && { born: Number(born) }) };
  });
}

/** Writes only the latest mark of each VM. */
export function formatVmMarks(marks: readonly VmMark[]): string {
  const latest = new Map<string, VmMark>();
  for (const mark of marks.toSorted((a, b) => b.at - a.at))
    getOrCreate(latest, mark.vm, () => mark);
  return [...latest.values()]
    .map(({ vm, at, born }) => `${vm}@${at}${born === undefined ? "" : `=${born}`}`)
    .sort()
    .join(",");
}
