/** What a pruning removes. */
import fc from "fast-check";
import { DAY_MS } from "../../../../src/base/wait";
import { choosePvcSnapshot, dividePvcHistory } from "../../../../src/backups/rules/history";
import { judgePvcBackups } from "../../../../src/backups/rules/judge";
import { listBackupAttempts } from "../../../../src/backups/rules/receipts";
import type { StoredSnapshot } from "../../../../src/backups/rules/receipts";
import {
  choosePvcSnapshotsToForget,
  chooseClusterSnapshotsToForget,
} from "../../../../src/backups/rules/retention";
import { retentionSchema } from "../../../../src/backups/contract/backups";
import {
  PVC_ACCEPTED,
  PVC_DATA_SINCE,
  VOLUME_GENERATION,
} from "../../../../src/backups/contract/pvcBackups";
import { listClaimSnapshots } from "../../../claimSnapshots";
import { SOAK } from "../../../selection";
import {
  SETTINGS,
  boundClaim,
  countAt,
  parseClaimsAndVolumes,
  snapshotsOf,
  volumeName,
} from "./bucket";
import type { Attempt } from "./bucket";

/** A Monday. */
const START = Date.parse("2027-01-04T02:00:00Z");
const at = (day: number): number => START + Math.round(day * DAY_MS);
const timeOf = (day: number): string => new Date(at(day)).toISOString();
const LOST = volumeName(1);
const PRESENT = volumeName(2);
const DEFAULT = { last: 30, daily: 30, monthly: 12 };

const on = (day: number, more: Partial<Attempt> = {}): StoredSnapshot[] =>
  snapshotsOf({ time: timeOf(day), volume: PRESENT, ...more });

const days = (count: number): number[] => Array.from({ length: count }, (_, day) => day);

function prune(all: StoredSnapshot[], keep: object, day: number, volume = PRESENT) {
  const retention = retentionSchema.parse(keep);
  const ids = new Set(choosePvcSnapshotsToForget(all, new Set([volume]), retention, at(day)));
  return all.filter(({ id }) => !ids.has(id));
}

/** The days of the snapshots of one kind: `data`, `draft` or `receipt`. */
const daysOf = (left: StoredSnapshot[], kind = "data"): number[] =>
  left
    .filter(({ id }) => id.startsWith(kind))
    .map(({ time }) => (Date.parse(time) - START) / DAY_MS);

test.each([
  [{}, [59.5]],
  [{ last: 3 }, [58.5, 59, 59.5]],
  [{ hourly: 2 }, [59, 59.5]],
  [{ daily: 2 }, [58.5, 59.5]],
  [{ weekly: 3 }, [48.5, 55.5, 59.5]],
  [{ monthly: 9, last: 2 }, [27.5, 55.5, 59, 59.5]],
  [{ yearly: 2 }, [59.5]],
])("of two backups a day, %j keeps those of the days %j", (keep, expected) => {
  const all = days(120).flatMap((half) => on(half / 2));
  const left = prune(all, keep, 60);
  expect([daysOf(left), daysOf(left, "receipt")]).toEqual([expected, expected]);

  const ofCluster = all
    .filter(({ id }) => id.startsWith("data"))
    .flatMap((one) => [one, { ...one, id: "other", hostname: "former" }]);
  const ids = chooseClusterSnapshotsToForget(
    ofCluster,
    "shop",
    retentionSchema.parse(keep),
    at(60),
  );
  expect(ids).not.toContain("other");
  expect(daysOf(ofCluster.filter(({ id }) => !ids.includes(id)))).toEqual(expected);
});

test("a lost volume keeps its last good backup while its successor is backed up for a year", () => {
  let left = [
    ...days(9).flatMap((day) => on(day, { volume: LOST })),
    ...on(9, { volume: LOST, files: 0 }),
    ...on(10, { volume: LOST, result: "incomplete" }),
  ];
  for (let day = 11; day < 450; day++) {
    left.push(...on(day, { form: "moment", files: 0 }));
    if (day % 7 === 0) left = prune(left, DEFAULT, day);
  }
  left = prune(left, DEFAULT, 450);
  expect(daysOf(left.filter(({ id }) => id.includes(LOST)))).toEqual([8, 9, 10]);
  expect(daysOf(left).length).toBeLessThan(3 + 30 + 12);
  expect(daysOf(left, "draft")).toEqual([449]);
});

test("a second writer displaces no backup of its days", () => {
  const all = days(5).flatMap((day) => [...on(day), ...on(day + 0.5, { volume: LOST })]);
  expect(daysOf(prune(all, { daily: 2 }, 5))).toEqual(expect.arrayContaining([3, 3.5, 4, 4.5]));
});

test("incomplete attempts displace no good one, and have a history of their own", () => {
  const all = days(20).flatMap((day) => on(day, { result: day < 3 ? "complete" : "incomplete" }));
  expect(daysOf(prune(all, { daily: 2 }, 20))).toEqual([1, 2, 17, 18, 19]);
  expect(daysOf(prune(all, { daily: 5 }, 20))).toEqual([0, 1, 2, 15, 16, 17, 18, 19]);
});

test("only a volume that gets backups keeps a draft", () => {
  const all = [0, 1].flatMap((day) => on(day, { form: "moment" }));
  expect(daysOf(prune(all, DEFAULT, 9), "draft")).toEqual([1]);
  expect(daysOf(prune(all, DEFAULT, 9, LOST), "draft")).toEqual([]);
});

test("attempts that may still run, and snapshots of others or of the future stay", () => {
  const staying = [
    ...days(9).flatMap((tenth) => on(9 + tenth / 10, { form: "moment", result: "killed" })),
    ...on(50),
    ...on(51),
    ...on(1).map((one) => ({ ...one, id: "unknown", paths: ["/home"] })),
  ];
  expect(prune([...on(2), ...on(3), ...staying], { last: 1 }, 10)).toEqual([...on(3), ...staying]);
});

/** Up to three clusters have each their own volume. They back it up, and may accept it. */
const histories = fc.record({
  events: fc.array(
    fc.record({
      volume: fc.integer({ min: 0, max: 2 }),
      accepts: fc.constantFrom(false, false, false, false, true),
      pauseDays: fc.constantFrom(0.1, 1, 1, 9),
      attempts: fc.array(
        fc.record({
          result: fc.constantFrom("complete", "complete", "incomplete", "failed", "killed"),
          form: fc.constantFrom("live", "moment", "k8up"),
          files: fc.constantFrom(1, 1, 0),
        }),
        { maxLength: 6 },
      ),
    }),
    { minLength: 1 },
  ),
  keep: fc.record({ last: fc.nat(2), daily: fc.nat(3), weekly: fc.nat(2), monthly: fc.nat(2) }),
  /** The volume of the cluster that judges. The last one is new. */
  judging: fc.integer({ min: 0, max: 3 }),
});
type History = typeof histories extends fc.Arbitrary<infer One> ? One : never;

function play({ events, judging }: History) {
  const volumes = new Map<number, { since: string; chosen?: string }>();
  const snapshots: StoredSnapshot[] = [];
  let day = 0;
  for (const { volume, accepts, pauseDays, attempts } of events) {
    day += 0.01;
    const state = volumes.get(volume) ?? { since: timeOf(day) };
    if (accepts) state.chosen = timeOf(day);
    volumes.set(volume, state);
    for (const { form, result, files } of attempts) {
      day += pauseDays;
      const { since, chosen } = state;
      const counted = { generation: countAt(chosen ?? since), serial: countAt(timeOf(day)) };
      const ofVolume = { ...counted, since, volume: volumeName(volume), accepted: `${!!chosen}` };
      const knownForm = result === "killed" && form === "k8up" ? "live" : form;
      snapshots.push(...on(day, { ...ofVolume, form: knownForm, result, files }));
    }
  }
  const { since, chosen } = volumes.get(judging) ?? { since: timeOf(day + 0.01) };
  const annotations = chosen
    ? { [PVC_ACCEPTED]: chosen, [PVC_DATA_SINCE]: chosen, [VOLUME_GENERATION]: countAt(chosen) }
    : {};
  return { snapshots, day: day + 0.02, lists: boundClaim(volumeName(judging), since, annotations) };
}

test("a pruning changes no verdict, and leaves whole attempts", async () => {
  const property = fc.asyncProperty(histories, async (history) => {
    const { snapshots, day, lists } = play(history);
    const left = prune(snapshots, history.keep, day, volumeName(history.judging));
    const objects = await parseClaimsAndVolumes(lists);
    const verdicts = (listed: StoredSnapshot[]) => {
      const divided = dividePvcHistory(listClaimSnapshots(listed, "data"), objects.volumes[0]);
      const choice = choosePvcSnapshot(divided, true);
      const facts = { ...objects, settings: SETTINGS, snapshots: listed };
      return [judgePvcBackups(facts, at(day)), "snapshot" in choice && choice.snapshot.id];
    };
    expect(verdicts(left)).toEqual(verdicts(snapshots));

    const attempts = (listed: StoredSnapshot[]) =>
      listBackupAttempts(listed, "data").map((one) => ({ ...one, drafts: [] }));
    const before = attempts(snapshots);
    expect(before).toEqual(expect.arrayContaining(attempts(left)));
    const lastGood = [0, 1, 2].map((digit) =>
      before.findLast(
        ({ receipt }) => receipt?.volume === volumeName(digit) && receipt.result === "complete",
      ),
    );
    expect(attempts(left)).toEqual(expect.arrayContaining(lastGood.filter(Boolean)));
  });
  await fc.assert(property, { numRuns: SOAK ? 10_000 : 150 });
});
