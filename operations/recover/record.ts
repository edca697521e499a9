/** What the record of an interrupted recovery still means. Pure. */
import { DAY_MS } from "../../base/wait";
import type { RecoveryRecord } from "../../contract/recovery";
import type { OpenRecovery } from "./claimFacts";

/** After this time, a volume of an abandoned recovery may have new data that matters. */
const RECORD_VALID_MS = 3 * DAY_MS;

export const isRecordRecent = ({ since }: RecoveryRecord, now: number): boolean =>
  now - Date.parse(since) < RECORD_VALID_MS;

/** Until the machines are back, no claim has a new volume. So a fresh plan is the better one. */
export function judgeOpenRecovery(
  record: RecoveryRecord,
  hasLostMachines: boolean,
  now: number,
): OpenRecovery {
  return {
    state: isRecordRecent(record, now) && !hasLostMachines ? "continued" : "outdated",
    since: Date.parse(record.since),
    isClusterReplaced: record.isClusterReplaced,
    steps: record.claims,
  };
}
