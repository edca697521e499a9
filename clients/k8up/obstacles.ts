/** Finds the claims that K8up skips, or cannot mount. The latter stop other backups too. Pure. */
import { RESTIC_WRAPPER } from "../../contract/claimBackups";
import { K8UP_BACKUP, parseBackupAnnotation } from "./objects";

/** K8up gives each volume of its pod the name of the claim. The pod has these besides. */
const TAKEN_NAMES = ["k8up-dir", "restic-tmp-dir", "restic-cache-dir", RESTIC_WRAPPER];

export const EXCLUDE_CLAIM_REMEDY = `To exclude it, annotate it with ${K8UP_BACKUP}: "false".`;

/** The cause as a sentence, or undefined if K8up can mount the claim. */
export function findBackupObstacle(
  name: string,
  volumeMode: string,
  volumesOfSchedule: readonly string[] = [],
): string | undefined {
  if (volumeMode === "Block") return "K8up cannot read a PVC with volumeMode: Block.";
  if ([...TAKEN_NAMES, ...volumesOfSchedule].includes(name))
    return "The pod of K8up has another volume of that name.";
  if (/^[^.]{1,63}$/.test(name)) return undefined;
  return "K8up needs a name without a dot, of at most 63 characters.";
}

/** `claim`: NAMESPACE/NAME. */
export const describeBackupObstacle = (claim: string, cause: string): string =>
  `${claim} makes the backups of its namespace fail.\n${cause}\n${EXCLUDE_CLAIM_REMEDY}`;

export const SKIPPED_CLAIM_REMEDY =
  'Set that annotation to "true" to back up the PVC, or to "false" to exclude it.';

/** Why K8up skips a claim that nobody has excluded. `annotation`: its value of K8UP_BACKUP. */
export function findSkipCause(annotation: string | undefined): string | undefined {
  if (parseBackupAnnotation(annotation) !== "invalid") return undefined;
  return `K8up cannot parse its annotation ${K8UP_BACKUP}: ${JSON.stringify(annotation)}`;
}

export const describeSkippedClaim = (claim: string, cause: string): string =>
  `${claim} gets no backups.\n${cause}`;
