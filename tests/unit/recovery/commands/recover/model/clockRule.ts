/** The rule for clocks: the plan is the same if each volume has had a clock that is weeks off. */
import { DAY_MS } from "../../../../../../src/base/wait";
import { readSnapshotTags, toSnapshotTags } from "../../../../../../src/backups/rules/receipts";
import type { StoredSnapshot } from "../../../../../../src/backups/rules/receipts";
import { sortByPvc } from "../../../../../../src/backups/commands/cluster/search";
import type { PlannedPvc } from "../../../../../../src/recovery/commands/recover/pvcFacts";
import type { Case } from "./pvcRule";
import type { Decisions } from "./recovery";
import { iso } from "./world";

export const TRUSTS_CLOCKS = "plans otherwise if the clocks are wrong";

function skew(snapshot: StoredSnapshot): StoredSnapshot {
  const tags = readSnapshotTags(snapshot);
  const days = 20 * ((Number(tags["generation"]) % 3) - 1);
  const shift = (time = "") => iso(Date.parse(time) + days * DAY_MS);
  const shifted = toSnapshotTags({ ...tags, since: shift(tags["since"]) });
  return { ...snapshot, time: shift(snapshot.time), tags: shifted };
}

const describe = (plan: PlannedPvc[]) =>
  JSON.stringify(plan, (key, value: unknown) => (["time", "since"].includes(key) ? "" : value));

export function judgeClocks({ world, facts, claims }: Case, decisions: Decisions): string[] {
  const { listed } = world.repository;
  const isCounted = listed.every(({ tags }) => tags?.some((tag) => tag.startsWith("generation=")));
  if (!isCounted || facts.isBucketUnread) return [];
  // Only times tell whether a wait or a PVC has ended before the cluster's backup.
  const isKnown = ({ pvc }: PlannedPvc) =>
    facts.stated.includes(pvc) || facts.volumes.some((one) => one.pvc === pvc);
  const asksTimes = facts.owed.length > 0 || !claims.every(isKnown);
  if (facts.cluster.state === "from backup" && asksTimes) return [];
  const skewed = decisions.planClaims({ ...facts, snapshots: sortByPvc(listed.map(skew)) });
  return describe(skewed) === describe(claims) ? [] : [TRUSTS_CLOCKS];
}
