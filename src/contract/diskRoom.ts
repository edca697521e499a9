/** When the disk of a member counts as nearly full, for `status` and for the daily check. Pure. */

export interface DiskShortage {
  mountPoint: string;
  of: "space" | "inodes";
  isFull: boolean;
}

/** The free share of a file system. Below NEARLY_FULL, a kubelet begins to evict pods. */
const NEARLY_FULL = 0.15;
const FULL = 0.01;

/** A file system without a limit of inodes has NaN as that share. */
export function judgeFreeShares(
  mountPoint: string,
  free: Record<DiskShortage["of"], number>,
): DiskShortage[] {
  return (["space", "inodes"] as const)
    .filter((of) => free[of] < NEARLY_FULL)
    .map((of) => ({ mountPoint, of, isFull: free[of] < FULL }));
}

/** `its disk /var is nearly full: it runs out of inodes` */
export function describeDiskShortage({ mountPoint, of, isFull }: DiskShortage): string {
  if (isFull) return `its disk ${mountPoint} is full: no ${of} left`;
  return `its disk ${mountPoint} is nearly full: it runs out of ${of}`;
}
