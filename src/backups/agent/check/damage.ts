/**
 * Keeps a new backup from resting on data that the bucket has lost. restic stores nothing again
 * that its index lists, so such a backup succeeds, and cannot be restored.
 */
import { readCheckResult } from "../../clients/check";
import type { BackupCheckFault } from "../../clients/check";
import type { Worker } from "../worker";
import { findDamage } from "./repository";

export const isPvcsDamage = (fault: BackupCheckFault): boolean =>
  fault.kind === "damaged" && fault.repository === "claims";

/** While the check reports damage, it reads the snapshot back. Undefined if that is intact. */
export async function findDamageInBackup(
  { objects, restic, status }: Pick<Worker, "objects" | "restic" | "status">,
  snapshot: string,
): Promise<{ fault: "damaged"; cause: string } | undefined> {
  const isSuspect = await readCheckResult(objects).then(
    (result) => result?.faults.some(isPvcsDamage) === true,
    () => true,
  );
  if (!isSuspect) return undefined;
  status("reading the new backup back, because the bucket may be damaged");
  // The cache would hide that the bucket has lost a directory.
  const cause = await findDamage(restic, ["dump", "--no-cache", snapshot, "/"]);
  return cause === undefined ? undefined : { fault: "damaged", cause };
}
