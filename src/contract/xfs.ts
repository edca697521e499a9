/** The limits of XFS, which the site and the provider both check. */

export const MAX_XFS_LABEL = 12;
const MIN_XFS_MIB = 300;

interface XfsFault {
  property: "sizeMiB" | "label";
  reason: string;
}

/** What mkfs.xfs would refuse of a volume. */
export function xfsFaults(sizeMiB = MIN_XFS_MIB, label = ""): XfsFault[] {
  const faults: XfsFault[] = [];
  if (sizeMiB < MIN_XFS_MIB) {
    faults.push({ property: "sizeMiB", reason: `must be at least ${MIN_XFS_MIB}MiB for xfs` });
  }
  if (label.length > MAX_XFS_LABEL) {
    const reason = `must have at most ${MAX_XFS_LABEL} characters for xfs`;
    faults.push({ property: "label", reason });
  }
  return faults;
}
