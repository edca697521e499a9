/** Finds the claims that K8up cannot mount. Each one also stops the backups of others. Pure. */
import { RESTIC_WRAPPER } from "../../contract/claimBackups";
import { K8UP_BACKUP } from "./objects";

/** K8up gives each volume of its pod the name of the claim. The pod has these besides. */
const TAKEN_NAMES = ["k8up-dir", "restic-tmp-dir", "restic-cache-dir", RESTIC_WRAPPER];

export const EXCLUDE_CLAIM_REMEDY = `To exclude it, annotate it with ${K8UP_BACKUP}: "false".`;

/** The cause as a sentence, or undefined if K8up can mount the claim. */
export function findBackupObstacle(
  name: string,
  volumeMode: string,
  volumesOfSchedule: readonly string[] = [],
): string | undefined {
  if (volumeMode === "Block") return "K8up cannot read a claim with volumeMode: Block.";
  if ([...TAKEN_NAMES, ...volumesOfSchedule].includes(name))
    return "The pod of K8up has another volume of that name.";
  if (/^[^.]{1,63}$/.test(name)) return undefined;
  return "K8up needs a name without a dot, of at most 63 characters.";
}

/** `claim`: NAMESPACE/NAME. */
export const describeBackupObstacle = (claim: string, cause: string): string =>
  `${claim} makes the backups of its namespace fail.\n${cause}\n${EXCLUDE_CLAIM_REMEDY}`;
