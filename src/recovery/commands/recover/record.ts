/** What the record of an interrupted recovery still means. Pure. */
import { pvcTitle } from "../../../clients/kube/volumes";
import type { RecoveryRecord } from "../../contract/recovery";
import type { OpenRecovery } from "./pvcFacts";

/** Takes no source from the record. No PVC has begun to get one, so a new plan is better. */
export function toOpenRecovery(record: RecoveryRecord): OpenRecovery {
  const { since, isClusterReplaced, owed, claims } = record;
  const unheld = [
    ...owed.filter(({ source }) => source.kind !== "empty").map(({ claim }) => pvcTitle(claim)),
    ...claims.filter(({ action }) => action !== "empty").map(({ claim }) => claim),
  ];
  return { since: Date.parse(since), isClusterReplaced, unheld };
}
