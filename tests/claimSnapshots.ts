/** The backups of a PVC that have data, for tests that start from restic's list. */
import { listBackupAttempts } from "../src/backups/rules/receipts";

export const listClaimSnapshots = (...args: Parameters<typeof listBackupAttempts>) =>
  listBackupAttempts(...args).flatMap(({ snapshot }) => snapshot ?? []);
