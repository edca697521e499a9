/** The runs of a namespace, and the backups of renamed PVCs. */
import { judgePvcBackups } from "../../../../src/backups/rules/judge";
import type { StoredSnapshot } from "../../../../src/backups/rules/receipts";
import { listBackedUpPvcs } from "../../../../src/backups/rules/renames";
import { choosePvcSnapshotsToForget } from "../../../../src/backups/rules/retention";
import {
  chooseBackupRun,
  describeBackupRuns,
  listBackupRuns,
} from "../../../../src/backups/rules/runs";
import { retentionSchema } from "../../../../src/backups/contract/backups";
import { MOVED_FROM } from "../../../../src/backups/contract/pvcBackups";
import { VOLUMES } from "../../clients/apps/objects";
import {
  SETTINGS,
  boundClaim,
  countAt,
  parseClaimsAndVolumes,
  snapshotsOf,
  volumeName,
} from "./bucket";
import type { Attempt } from "./bucket";

const at = (day: number, clock = "02:00"): string => `2027-01-0${day}T${clock}:00.000Z`;

/** A backup of an earlier release. */
const bare = (pvc: string, time: string, more: Partial<Attempt> = {}): StoredSnapshot[] =>
  snapshotsOf({ pvc, time, volume: `of ${pvc.replace(/.*\//, "")}`, ...more });

/** A backup in the run of a day, which has two PVCs. Those of one time share their attempt. */
const inRun = (claim: string, day: number, clock: string, more: Partial<Attempt> = {}) =>
  bare(claim, at(day, clock), {
    attempt: at(day, clock),
    run: `${day}abcdef0`,
    runTime: at(day),
    runPvcs: "2",
    node: "kw1",
    ...more,
  });

const both = (day: number, clock = "02:01", ofFiles: Partial<Attempt> = {}): StoredSnapshot[] => [
  ...inRun("shop/db", day, clock),
  ...inRun("shop/files", day, clock, ofFiles),
];

const listRuns = (all: StoredSnapshot[], namespace = "shop") =>
  listBackupRuns(listBackedUpPvcs(all), namespace);

/** `complete: db 02:01, files 02:01` */
const summarize = (all: StoredSnapshot[], namespace?: string): string[] =>
  listRuns(all, namespace).map(({ isComplete, backups }) => {
    const parts = [...backups].map(([name, { time }]) => `${name} ${time.slice(11, 16)}`);
    return `${isComplete ? "complete" : "incomplete"}: ${parts.join(", ")}`;
  });

function prune(all: StoredSnapshot[], keep: object): StoredSnapshot[] {
  const retention = retentionSchema.parse(keep);
  const ids = choosePvcSnapshotsToForget(all, new Set(), retention, Date.parse(at(9)));
  return all.filter(({ id }) => !ids.includes(id));
}

test.each<[string, StoredSnapshot[], string[]]>([
  [
    "a repeat replaces all PVCs of its worker",
    [...both(1, "02:01", { result: "incomplete" }), ...both(1, "02:02")],
    ["complete: db 02:02, files 02:02"],
  ],
  [
    "a killed repeat replaces none",
    [...both(1), ...inRun("shop/db", 1, "02:02")],
    ["complete: db 02:01, files 02:01"],
  ],
  [
    "two halves are not a whole",
    [...inRun("shop/db", 1, "02:01"), ...inRun("shop/files", 1, "02:02")],
    ["incomplete: files 02:02"],
  ],
  [
    "each worker has its own attempt",
    [...inRun("shop/db", 1, "02:01"), ...inRun("shop/files", 1, "02:02", { node: "kw2" })],
    ["complete: db 02:01, files 02:02"],
  ],
  [
    "an attempt without its receipt",
    both(1, "02:01", { result: "killed" }),
    ["incomplete: db 02:01, files 02:01"],
  ],
  [
    "backups of an earlier release",
    [
      ...[at(1), at(2, "01:50"), at(2, "02:03"), at(2, "12:00")].map((t) => bare("shop/db", t)),
      ...[at(1, "02:01"), at(2, "02:02")].map((t) => bare("shop/files", t, { form: "k8up" })),
    ].flat(),
    [
      "complete: db 02:00, files 02:01",
      "incomplete: db 01:50",
      "complete: db 02:03, files 02:02",
      "incomplete: db 12:00",
    ],
  ],
])("%s", (_, all, expected) => {
  expect(summarize(all)).toEqual(expected);
});

test("the lines say how far apart the moments are", () => {
  const runs = listRuns([
    ...bare("shop/db", at(1)),
    ...bare("shop/files", at(1, "02:01")),
    ...both(2),
    ...inRun("shop/db", 3, "02:01"),
    ...inRun("shop/files", 3, "02:04", { node: "kw2" }),
  ]);
  expect(describeBackupRuns(runs, runs[1]).map((line) => line.replace(/ 20.*bytes /, ""))).toEqual([
    "  data sho  complete  not of one moment, 60 s apart",
    "> 2abcdef0  complete  one moment",
    "  3abcdef0  complete  moments 3 min apart",
  ]);
});

test.each([
  [undefined, "4abcdef0"],
  ["3a", "3abcdef0"],
  ["5", "no run has the ID 5"],
  ["2027-01-02 02:00 UTC", "2abcdef0"],
  ["2027-01-02T01:59:59Z", "1abcdef0"],
  ["2027-01-02T02:30+01:00", "1abcdef0"],
  ["2027-01-03", "2abcdef0"],
  // Its repeat was at noon.
  ["2027-01-04 10:00", "2abcdef0"],
  ["2027-01-04", "4abcdef0"],
  ["2026-12-31", "no run at or before 2026-12-31 is complete"],
  ["2027-02-30", "neither an ID nor a time"],
  ["2027-13-01", "neither an ID nor a time"],
  ["yesterday", "neither an ID nor a time"],
])("%s chooses %s", (wanted, expected) => {
  const all = [both(1), both(2), both(3, "02:01", { result: "failed" }), both(4, "12:00")];
  const choice = chooseBackupRun(listRuns(all.flat()), wanted);
  expect("run" in choice ? choice.run.id : choice.doubt).toContain(expected);
});

test("a pruning keeps whole runs, and the last complete one", () => {
  const onlyFiles = inRun("shop/files", 5, "02:01");
  const later = [...both(3), ...both(4, "02:01", { result: "failed" }), ...onlyFiles];
  expect(prune([...both(1), ...both(2), ...later], { last: 1 })).toEqual(later);
});

describe("after a rename", () => {
  const renamed = (day: number): StoredSnapshot[] =>
    ["db", "files"].flatMap((name) =>
      inRun(`store/${name}`, day, "02:05", { from: `shop/${name}` }),
    );

  test("the runs follow the namespace, and each backup knows where restic has it", () => {
    const successor = inRun("shop/db", 3, "02:01", { volume: "empty" });
    const runs = listRuns([...both(1), ...both(2), ...successor, ...renamed(4)], "store");
    expect(runs.map((run) => [run.isComplete, run.backups.get("db")?.storedAs.namespace])).toEqual([
      [true, "shop"],
      [true, "shop"],
      [true, "store"],
    ]);
  });

  test("a run has a PVC under its present name, also after a second rename", () => {
    const as = (name: string, from: string, day: number): StoredSnapshot[] => [
      ...inRun("shop/db", day, "02:01"),
      ...inRun(name, day, "02:01", { from, volume: "of files" }),
    ];
    const all = [...both(1), ...as("shop/media", "shop/files", 2)];
    expect(summarize(all)).toEqual(Array(2).fill("complete: db 02:01, media 02:01"));
    all.push(...as("shop/files", "shop/media", 3));
    expect(summarize(all)).toEqual(Array(3).fill("complete: db 02:01, files 02:01"));
  });

  test("a name that had no backup does not cut off the one before it", () => {
    const volume = volumeName(1);
    const last = bare("third/db", at(2), { volume, from: "second/db" });
    expect(listRuns([...bare("shop/db", at(1), { volume }), ...last], "third")).toHaveLength(2);
  });

  test("a successor under the former name stays there, also if its clock is behind", () => {
    const [volume, from] = [volumeName(1), "shop/db"];
    const all = [
      ...bare(from, at(2), { volume, generation: "2" }),
      ...bare(from, at(1), { volume: volumeName(2), generation: "5" }),
      ...bare("store/db", at(3), { volume, generation: "2", from }),
    ];
    expect(listRuns(all, "store").map(({ time }) => time)).toEqual([at(2), at(3)]);
  });

  test("the backups under the former name expire", () => {
    const staying = [...renamed(3), ...renamed(4)];
    expect(prune([...both(1), ...both(2), ...staying], { last: 2 })).toEqual(staying);
  });

  test("the volume leads the judge to the backups until the next one", async () => {
    const lists = boundClaim(volumeName(1), at(2), { [MOVED_FROM]: "old/data" });
    const spec = { claimRef: { namespace: "shop", name: "data" } };
    const volumes = lists[VOLUMES].map((one) => ({ ...one, spec }));
    const objects = await parseClaimsAndVolumes({ ...lists, [VOLUMES]: volumes });
    const snapshots = bare("old/data", at(1), { volume: volumeName(1) });
    const facts = { ...objects, settings: SETTINGS, snapshots };
    expect(judgePvcBackups(facts, Date.parse(at(2)))).toMatchObject({
      claims: { "shop/data": { newest: at(1) } },
      faults: [],
    });
  });
});

test("a time does not choose between the runs of two clusters", () => {
  const ofCluster = (volume: string, since: string, day: number) =>
    inRun("shop/db", day, "02:01", {
      volume,
      generation: countAt(since),
      serial: countAt(at(day)),
      runPvcs: "1",
    });
  const runs = listRuns([
    ...ofCluster("real", at(1, "00:00"), 1),
    ...ofCluster("rehearsal", at(2, "00:00"), 2),
    ...ofCluster("real", at(1, "00:00"), 3),
  ]);
  expect(chooseBackupRun(runs, "2027-01-01")).toEqual({ run: runs[0] });
  for (const day of ["2027-01-02", "2027-01-03"]) {
    expect(chooseBackupRun(runs, day)).toEqual({ doubt: expect.stringContaining("two clusters") });
  }
  expect(chooseBackupRun(runs, "3abc")).toEqual({ run: runs[2] });
  const marked = describeBackupRuns(runs).map((line) => line.includes("two writers"));
  expect(marked).toEqual([false, true, true]);
});
