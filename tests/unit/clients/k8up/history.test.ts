/** Which backup a restore takes. */
import { chooseClaimSnapshot, divideClaimHistory } from "../../../../clients/k8up/history";
import type { ClaimSnapshot } from "../../../../clients/k8up/history";
import { listPersistentVolumes } from "../../../../clients/kube/volumes";
import { CLAIM_DATA_SINCE, RESTORED_SNAPSHOT } from "../../../../contract/claimBackups";
import { VOLUMES, clusterWith } from "../apps/objects";

const day = (number: number): string => `2027-01-0${number}T00:00:00Z`;
const on = (number: number, files = 9, unchanged = 1): ClaimSnapshot => ({
  id: `day ${number}`,
  time: day(number),
  content: { files, bytes: files * 100, unchanged },
});
const made = (number: number, annotations = {}): object => ({
  creationTimestamp: day(number),
  annotations,
});
const RESTORED = made(4, { [RESTORED_SNAPSHOT]: "day 2", [CLAIM_DATA_SINCE]: day(6) });

test.each<[string, ClaimSnapshot[], object | undefined, boolean, string]>([
  ["a lost volume", [on(3), on(2)], made(1), true, "day 3"],
  ["a new volume with backups", [on(1), on(2), on(4), on(5, 20)], made(3), false, "day 2"],
  ["a claim without a volume", [on(1), on(2)], undefined, false, "day 2"],
  ["a restored volume, lost before its first backup", [on(2), on(5)], RESTORED, true, "day 2"],
  ["a restored volume, lost later", [on(2), on(5, 1), on(7)], RESTORED, true, "day 7"],
  ["an app that has deleted some files", [on(2), on(3, 4, 4)], made(1), true, "day 3"],
  [
    "another time zone",
    [on(1), { ...on(2), time: "2027-01-02T23:00:00.5-05:00" }],
    made(3),
    false,
    "day 1",
  ],
  ["a dying disk", [on(2), on(3, 2, 2), on(4, 2, 2)], made(1), true, "much smaller"],
  ["a healthy volume", [on(2)], made(1), false, "no loss"],
  ["two lost volumes", [on(1), on(3)], made(2), true, "both have backups"],
  ["an empty cluster in between", [on(1), on(2, 8, 0), on(3, 8)], made(4), false, "empty volume"],
  ["an empty database as large", [on(1, 1, 0), on(2, 1, 0)], made(3), false, "empty volume"],
  ["a lost volume whose only file changes", [on(2, 1, 0), on(3, 1, 0)], made(1), true, "day 3"],
  [
    "an empty volume whose first backup is pruned",
    [on(1, 1000), ...Array.from({ length: 9 }, () => on(2, 3))],
    made(3),
    false,
    "much smaller",
  ],
  ["only a backup without files", [on(1, 0)], made(2), false, "empty volume"],
])("%s", async (_, snapshots, metadata, isGone, expected) => {
  const { objects } = clusterWith({ [VOLUMES]: metadata ? [{ metadata, spec: {} }] : [] });
  const [volume] = await listPersistentVolumes(objects);
  const choice = chooseClaimSnapshot(divideClaimHistory(snapshots, volume), isGone);
  expect("doubt" in choice ? choice.doubt : choice.snapshot.id).toContain(expected);
});
