/** What `recover` plans for a claim. model.test.ts tries whole histories. */
import { DAY_MS } from "../../../../../src/base/wait";
import type { PvcFacts } from "../../../../../src/recovery/commands/recover/pvcFacts";
import { planPvcsForRecovery } from "../../../../../src/recovery/commands/recover/pvcPlan";
import {
  describePvcFate,
  describeUnusedData,
} from "../../../../../src/recovery/commands/recover/pvcText";
import { refuseUnreadWorkers } from "../../../../../src/recovery/commands/recover/refusals";
import type { BackupReceipt, PvcSnapshot } from "../../../../../src/backups/rules/receipts";
import type { DataSource } from "../../../../../src/pvcs/contract/owedData";
import { recoveryRecord } from "../../../../../src/recovery/contract/recovery";
import { listPlannedData } from "../../../../../src/recovery/commands/recover/plannedData";
import { toOpenRecovery } from "../../../../../src/recovery/commands/recover/record";

const pvc = "shop/db";
const dayOf = (day: number) => Date.UTC(2027, 0, day);
const timeOf = (day: number) => new Date(dayOf(day)).toISOString();
/** The claim has got pvc-N on the day N. */
const backup = (day: number, of: number, more: Partial<BackupReceipt> = {}): PvcSnapshot => ({
  id: `day-${day}`,
  time: timeOf(day),
  receipt: {
    claim: "db",
    result: "complete",
    volume: `pvc-${of}`,
    since: timeOf(of),
    generation: of,
    serial: day,
    ...more,
  },
});
const UNCOUNTED = { generation: undefined, serial: undefined };
/** By a worker whose clock is so many days ahead. */
const skewed = (days: number, one: PvcSnapshot): PvcSnapshot => {
  const shift = (time = "") => new Date(Date.parse(time) + days * DAY_MS).toISOString();
  const receipt = one.receipt && { ...one.receipt, since: shift(one.receipt.since) };
  return { ...one, time: shift(one.time), receipt };
};
const backups = (...all: PvcSnapshot[]) => ({ snapshots: new Map([[pvc, all]]) });
const volume = (data: "present" | "gone" | "unknown", day = 1, more = {}) => ({
  volumes: [
    {
      name: `pvc-${day}`,
      pvc,
      data,
      node: "kw1",
      since: dayOf(day),
      generation: "isChosen" in more ? day : 0,
      isChosen: false,
      ...more,
    },
  ],
});
const onDisk = (day: number, more = {}) => ({
  directories: [
    { volume: `pvc-${day}`, vm: "kw1", node: "kw1", path: `/pvc-${day}`, isEmpty: false, ...more },
  ],
});
const withoutReceipt = (day: number, files: number) => ({
  ...backup(day, 1),
  receipt: undefined,
  content: { files, bytes: files },
});
const RUNNING = { cluster: { state: "running" as const } };
const owed = (source: DataSource, ready?: string) => ({
  ...RUNNING,
  owed: [{ pvc, source, ready }],
});
const OWED_BACKUP = owed({ kind: "backup", snapshot: "day-2" });
/** As 0.18.0 has left it on a host. */
const earlierRecord = (step: object) => {
  const claims = [{ claim: pvc, ...step }];
  const stored = { version: 1, since: timeOf(4), isClusterReplaced: true, lostVms: [], claims };
  return { ...RUNNING, recovery: toOpenRecovery(recoveryRecord.parse(stored)) };
};
const EARLIER = earlierRecord({ action: "restore", snapshot: "day-2", time: timeOf(2) });

const ADOPT = { pvc, action: "adopt", volume: "pvc-1", node: "kw1", path: "/pvc-1" } as const;
const MAYBE_A_COPY = { doubt: "maybe a copy", other: { snapshots: [{ id: "day-3" }] } };
const CHOSEN = { isChosen: true };
const NO_BACKUPS = { snapshots: new Map() };
const YOUNG = { volumes: [], ...NO_BACKUPS };
const UNNAMED = { volumes: [], ...backups(withoutReceipt(3, 5)) };
const RESTORED = backups(backup(2, 1), backup(5, 4, { accepted: true }));
const SPLIT = backups(backup(2, 1), backup(5, 4, { accepted: true }), backup(6, 1));

const factsWith = (facts: Partial<PvcFacts>): PvcFacts => ({
  ...volume("gone"),
  ...backups(backup(2, 1), backup(3, 1)),
  cluster: { state: "from backup", made: dayOf(2) },
  stated: [pvc],
  isBucketUnread: false,
  directories: [],
  unreadVms: [],
  owed: [],
  workers: [],
  isLocal: () => true,
  recovery: undefined,
  ...facts,
});

test.each<[string, Partial<PvcFacts>, object]>([
  ["is lost", {}, { action: "restore", snapshot: { id: "day-3" } }],
  ["has survived", volume("present"), { action: "keep", node: "kw1" }],
  ["was not read", volume("unknown"), { action: "unchecked" }],
  [
    "has its directory on a renamed worker",
    { ...volume("gone", 1, { doubt: "worker left" }), ...onDisk(1) },
    ADOPT,
  ],
  ["has a copy of its directory elsewhere", onDisk(1), MAYBE_A_COPY],
  ["has an emptied directory", { volumes: [], ...onDisk(1, { isEmpty: true }) }, MAYBE_A_COPY],
  [
    "has two directories",
    { volumes: [], directories: [1, 1].flatMap((day) => onDisk(day).directories) },
    MAYBE_A_COPY,
  ],
  ["has no backup", NO_BACKUPS, { action: "empty" }],
  ["has unread backups", { ...NO_BACKUPS, isBucketUnread: true }, { doubt: "backups not opened" }],
  [
    "has only a partial backup",
    backups(backup(2, 1, { result: "incomplete" })),
    { doubt: "no complete backup" },
  ],
  [
    "has lost its host during a backup",
    backups(backup(2, 1), backup(3, 1, { result: "incomplete" })),
    { snapshot: { id: "day-2" }, other: { snapshots: [{ id: "day-3" }] } },
  ],
  [
    "has lost it during the first backup of a restored volume",
    backups(backup(2, 1), backup(5, 4, { result: "incomplete", accepted: true })),
    { snapshot: { id: "day-2" }, other: { snapshots: [{ id: "day-5" }] } },
  ],
  [
    "has an empty backup of 0.10.0",
    backups(withoutReceipt(2, 3), withoutReceipt(3, 0)),
    { snapshot: { id: "day-2" } },
  ],
  [
    "has backups of an empty successor",
    backups(backup(2, 1), { ...backup(5, 4), content: { files: 0, bytes: 0 } }),
    { snapshot: { id: "day-2" } },
  ],
  [
    "was made anew, and has other data",
    backups(backup(2, 1), backup(5, 4)),
    { doubt: "two lines" },
  ],
  ["was restored since the cluster's backup", RESTORED, { snapshot: { id: "day-5" } }],
  [
    "was restored onto a worker whose clock is behind",
    backups(backup(2, 1), skewed(-30, backup(5, 4, { accepted: true }))),
    { snapshot: { id: "day-5" }, other: { snapshots: [] } },
  ],
  [
    "was restored from a worker whose clock was ahead",
    backups(skewed(30, backup(2, 1)), backup(5, 4, { accepted: true })),
    { snapshot: { id: "day-5" }, other: { snapshots: [] } },
  ],
  [
    "has a second writer whose clock is behind",
    backups(backup(2, 1), skewed(-30, backup(6, 1)), backup(5, 4, { accepted: true })),
    { doubt: "two lines" },
  ],
  [
    "an earlier release has restored, and has not recorded when",
    backups(backup(2, 1, UNCOUNTED), backup(5, 4, { ...UNCOUNTED, accepted: true })),
    { doubt: "two lines" },
  ],
  [
    "an earlier release has restored, and this one has backed up",
    backups(backup(2, 1, UNCOUNTED), backup(5, 4, { generation: 1, accepted: true })),
    { snapshot: { id: "day-5" }, other: { snapshots: [{ id: "day-2" }] } },
  ],
  [
    "an earlier release has restored from its last backup, as the cluster knows",
    {
      ...volume("present", 4, { ...CHOSEN, restoredFrom: "day-2" }),
      ...backups(backup(2, 1, UNCOUNTED), backup(5, 4, { ...UNCOUNTED, accepted: true })),
    },
    { action: "keep" },
  ],
  [
    "an earlier release has restored, and whose source has a later backup",
    {
      ...volume("present", 4, { ...CHOSEN, restoredFrom: "day-2" }),
      ...backups(backup(2, 1, UNCOUNTED), backup(6, 1, UNCOUNTED)),
    },
    { doubt: "two lines" },
  ],
  [
    "has backups without receipts, and then counted ones",
    backups(withoutReceipt(2, 5), backup(3, 1, { generation: 1001, serial: 1001 })),
    { action: "restore", snapshot: { id: "day-3" } },
  ],
  [
    "has only backups of an earlier release",
    backups(backup(2, 1, UNCOUNTED), backup(3, 1, UNCOUNTED)),
    { snapshot: { id: "day-3" } },
  ],
  [
    "has that restored volume on a disk",
    { ...RESTORED, ...volume("present"), ...onDisk(4) },
    { action: "adopt", volume: "pvc-4" },
  ],
  ["has lost only that one", { ...RESTORED, ...volume("present") }, { doubt: "newer volume lost" }],
  [
    "the cluster's backup may know from a rehearsal",
    { ...SPLIT, ...volume("gone", 4, CHOSEN) },
    { doubt: "two lines", other: { snapshots: [{ id: "day-6" }, { id: "day-5" }] } },
  ],
  [
    "the owner has accepted since the other cluster's last backup",
    { ...SPLIT, ...volume("gone", 4, { ...CHOSEN, generation: 7 }) },
    { snapshot: { id: "day-5" } },
  ],
  [
    "an abandoned cluster has backed up last, while its own cluster runs",
    { ...SPLIT, ...volume("gone", 4, CHOSEN), cluster: { state: "running" } },
    { snapshot: { id: "day-5" }, other: { snapshots: [{ id: "day-6" }] } },
  ],
  [
    "only that cluster has backed up since",
    {
      ...backups(backup(2, 1), backup(6, 1)),
      ...volume("gone", 4, { ...CHOSEN, restoredFrom: "day-2" }),
      cluster: { state: "running" },
    },
    { snapshot: { id: "day-2" } },
  ],
  [
    "two clusters have backed up, and none knows",
    { ...SPLIT, volumes: [] },
    { doubt: "two lines" },
  ],
  [
    "one of these has backed up without files",
    {
      ...backups(backup(5, 4, { accepted: true }), {
        ...backup(6, 1),
        content: { files: 0, bytes: 0 },
      }),
      volumes: [],
    },
    { doubt: "two lines" },
  ],
  [
    "has a last backup that any cluster can have made",
    backups(backup(2, 1, UNCOUNTED), withoutReceipt(3, 5)),
    { snapshot: { id: "day-3" }, other: { snapshots: [{ id: "day-2" }] } },
  ],
  [
    "has survived, beside such a backup of after the cluster's",
    { ...volume("present"), ...backups(withoutReceipt(3, 5)) },
    { action: "keep", other: { snapshots: [{ id: "day-3" }] } },
  ],
  ["is newer than the cluster's backup, and lost", { volumes: [] }, { action: "restore" }],
  ["is newer than that, and on a disk", { volumes: [], ...onDisk(1) }, ADOPT],
  [
    "is newer than that, beside a stopped worker",
    { volumes: [], unreadVms: ["kw1"] },
    { doubt: "disk not read" },
  ],
  ["is newer than all backups", YOUNG, { action: "new" }],
  ["is as new, beside a directory", { ...YOUNG, ...onDisk(7) }, { doubt: "maybe on a disk" }],
  [
    "is as new, beside that of another namespace",
    { ...YOUNG, ...onDisk(7, { pod: "wiki/web" }) },
    { action: "new" },
  ],
  [
    "a worker may have, under an unknown name",
    { ...UNNAMED, ...onDisk(7) },
    { doubt: "maybe on a disk" },
  ],
  ["no worker has", UNNAMED, { action: "restore" }],
  [
    "was deleted before the cluster's backup",
    { volumes: [], stated: [], ...backups(backup(1, 1)) },
    { action: "deleted" },
  ],
  [
    "is owed a backup",
    OWED_BACKUP,
    { snapshot: { id: "day-2" }, other: { snapshots: [{ id: "day-3" }] } },
  ],
  [
    "is owed a backup, and has its volume",
    { ...OWED_BACKUP, ...volume("present") },
    { snapshot: { id: "day-2" } },
  ],
  [
    "is owed a backup that is deleted",
    { ...OWED_BACKUP, ...backups(backup(3, 1)) },
    { doubt: "source lost" },
  ],
  [
    "is owed a backup without files, and whose abandoned worker has made a better one",
    {
      ...EARLIER,
      ...OWED_BACKUP,
      ...backups({ ...backup(2, 1), content: { files: 0, bytes: 0 } }, backup(5, 4)),
    },
    { snapshot: { id: "day-5" } },
  ],
  [
    "is owed a volume that has survived",
    owed({ kind: "volume", volume: "pvc-7" }, "pvc-7"),
    { action: "resume" },
  ],
  [
    "is owed the lost volume of its former name",
    {
      ...owed({ kind: "volume", volume: "pvc-1" }),
      volumes: [],
      snapshots: new Map([["shop/old", [backup(2, 1)]]]),
    },
    { snapshot: { id: "day-2" } },
  ],
  [
    "is owed a lost volume without a backup",
    owed({ kind: "volume", volume: "pvc-7" }),
    { doubt: "source lost" },
  ],
  [
    "was owed a backup in the cluster's backup, and has had later ones",
    { owed: OWED_BACKUP.owed, ...RESTORED },
    { snapshot: { id: "day-5" } },
  ],
  [
    "waits for a choice",
    { ...owed({ kind: "undecided" }), ...volume("present") },
    { doubt: "left open" },
  ],
  [
    "waits, and whose worker is stopped",
    { ...owed({ kind: "empty" }), ...volume("unknown") },
    { doubt: "disk not read" },
  ],
  [
    "an earlier release has let start empty",
    { ...EARLIER, ...volume("present", 5) },
    { doubt: "two lines" },
  ],
  [
    "it has let start empty, and whose backups are not opened",
    { ...EARLIER, ...volume("present", 5), ...NO_BACKUPS, isBucketUnread: true },
    { doubt: "started empty" },
  ],
  ["it has restored", { ...EARLIER, ...volume("present", 5, CHOSEN) }, { action: "keep" }],
  [
    "it has not reached, and no tree states",
    { ...EARLIER, volumes: [], stated: [] },
    { snapshot: { id: "day-3" } },
  ],
])("a claim that %s", (_, facts, expected) => {
  expect(planPvcsForRecovery(factsWith(facts))).toMatchObject([expected]);
});

test.each([
  ["a worker whose clock is ahead", [skewed(30, backup(3, 3))], "restore"],
  ["nine days of later backups", [backup(3, 3), backup(12, 3)], "deleted"],
])("a PVC that only its backups tell of, beside %s", (_, ofOther, action) => {
  const snapshots = new Map([
    [pvc, [backup(2, 1)]],
    [
      "wiki/pages",
      ofOther.map((one) => ({ ...one, storedAs: { namespace: "wiki", name: "pages" } })),
    ],
  ]);
  const facts = factsWith({ cluster: { state: "new" }, volumes: [], stated: [], snapshots });
  expect(planPvcsForRecovery(facts)[0]).toMatchObject({ pvc, action });
});

function textOf(changes: Partial<PvcFacts>) {
  const facts = factsWith(changes);
  const claims = planPvcsForRecovery(facts);
  const rows = claims.map((one) => describePvcFate(one, facts));
  return [...rows, ...describeUnusedData(claims, facts)].join("\n");
}

test("a directory that an earlier release has not adopted is named", () => {
  const text = textOf({ ...earlierRecord(ADOPT), ...volume("present", 5), ...onDisk(1) });
  expect(text).toMatch(/reattach pvc-1 --pvc shop\/db[^]*present volume: .*pvc accept shop\/db/);
});

test("a volume that has started empty during the recovery does not stay as it is", () => {
  const facts = { ...earlierRecord({ action: "empty" }), ...volume("present", 5), ...NO_BACKUPS };
  expect(textOf(facts)).toBe("has started empty in this recovery, and keeps that volume, on kw1");
});

const TWO_LINES = volume("present", 5);

test.each<[string, Partial<PvcFacts>, string[]]>([
  ["is lost", {}, ["backup"]],
  ["has survived", volume("present"), []],
  ["has no data anywhere", YOUNG, []],
  ["may have a directory", { ...YOUNG, ...onDisk(7) }, ["undecided"]],
  ["has two lines in a restored cluster", TWO_LINES, ["undecided"]],
  ["has two lines, and an app that the loss has not touched", { ...TWO_LINES, ...RUNNING }, []],
  ["is on a Ceph that is down", volume("gone", 1, { doubt: "Ceph down" }), []],
  [
    "was to move to a worker that has left",
    { ...owed({ kind: "copy", node: "kw9" }), ...volume("present") },
    ["volume"],
  ],
])("the pods of a claim that %s wait as they must", (_, changes, kinds) => {
  const facts = factsWith(changes);
  const planned = listPlannedData(planPvcsForRecovery(facts), facts);
  expect(planned.map(({ source }) => source.kind)).toEqual(kinds);
});

describe("a claim that has got the volume of shop/old", () => {
  const before: [string, PvcSnapshot[]] = ["shop/old", [backup(2, 1)]];
  const snapshots = new Map([before, [pvc, [backup(5, 1, { since: timeOf(4), accepted: true })]]]);

  test("is the only one to get its directory", () => {
    const facts = { cluster: { state: "new" as const }, volumes: [], snapshots, ...onDisk(1) };
    expect(planPvcsForRecovery(factsWith(facts))).toMatchObject([ADOPT, { action: "restore" }]);
  });

  test("gets no backup in place of the volume that the cluster knows by the old name", () => {
    const text = textOf({ snapshots, ...volume("present", 1, { pvc: "shop/old" }) });
    expect(text).toMatch(/^is not restored[^]*reattach pvc-1 --pvc shop\/db/);
  });

  test("does not start empty if only the old name has backups", () => {
    const facts = { snapshots: new Map([before]), ...volume("gone", 1, { since: dayOf(4) }) };
    expect(textOf(facts)).toMatch(/^is not restored[^]*pvc restore shop\/db --from shop\/old/);
  });
});

test("a claim starts empty only if each disk was read, and has nothing of it", () => {
  expect(textOf(NO_BACKUPS)).toContain("starts empty");
  expect(textOf({ ...NO_BACKUPS, unreadVms: ["kw1"] })).not.toContain("starts empty");
  expect(textOf({ ...NO_BACKUPS, ...onDisk(7) })).not.toContain("starts empty");
});

test("a claim that Git may have deleted gets no promise", () => {
  expect(textOf({})).toMatch(/^from the backup/);
  expect(textOf({ stated: [] })).toMatch(/^from the backup/);
  const onlyInBackups = { stated: [], volumes: [] };
  expect(textOf(onlyInBackups)).toContain("if an app still has it");
  const releases = [{ namespace: "shop", name: "db" }];
  expect(textOf({ ...onlyInBackups, releases })).toMatch(/^from the backup/);
});

test("a stopped worker that may have a claim's directory is refused", () => {
  const facts = factsWith({ volumes: [], unreadVms: ["kw1"] });
  const survey = { members: [{ name: "kw1", host: "hv1" }], judged: [] };
  expect(() => refuseUnreadWorkers(survey, facts, planPvcsForRecovery(facts))).toThrow("kw1 may");
});

describe("a claim that the cluster has, and the tree does not state", () => {
  const unstated = { stated: [], hasTree: true, ...NO_BACKUPS };
  const MAYBE_EMPTY = "has no backup; if an app still has it, it starts empty";
  const EMPTY = "has no backup, and starts empty";

  test.each<[string, Partial<PvcFacts>, string]>([
    ["in a restored cluster", {}, MAYBE_EMPTY],
    ["with a release inside a word", { releases: [{ namespace: "shop", name: "d" }] }, MAYBE_EMPTY],
    ["beside another release", { releases: [{ namespace: "shop", name: "web" }] }, MAYBE_EMPTY],
    [
      "in a repeated run, after Flux has deleted it",
      { ...owed({ kind: "empty" }), volumes: [] },
      MAYBE_EMPTY,
    ],
    [
      "with backups",
      backups(backup(2, 1)),
      "if an app still has it, it gets the backup of 2027-01-02 00:00 UTC",
    ],
    ["of a release", { releases: [{ namespace: "shop", name: "db" }] }, EMPTY],
    ["in a cluster that has run all the time", { cluster: { state: "running" } }, EMPTY],
    ["in a site without a tree", { hasTree: false }, EMPTY],
  ])("%s", (_, facts, expected) => {
    expect(textOf({ ...unstated, ...facts })).toBe(expected);
  });
});
