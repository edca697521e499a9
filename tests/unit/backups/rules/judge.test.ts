/** The faults that the judge finds in a bucket, and the commands that their findings print. */
import type { InstalledBackups } from "../../../../src/backups/clients/installation";
import {
  judgePvcBackups,
  judgeClusterBackup,
  judgedFault,
} from "../../../../src/backups/rules/judge";
import { BACKUP_FAULTS } from "../../../../src/backups/rules/receipts";
import {
  PVC_ACCEPTED,
  PVC_DATA_SINCE,
  RESTORING_PVC,
  VOLUME_GENERATION,
} from "../../../../src/backups/contract/pvcBackups";
import { withoutCommandMarks } from "../../../../src/contract/commands";
import {
  explainBackupFault,
  explainCheckFaults,
} from "../../../../src/backups/commands/findings/backupFaults";
import { parseCommandLine } from "../../cli/commandLine";
import { VOLUMES } from "../../clients/apps/objects";
import {
  CLAIMS,
  SETTINGS,
  boundClaim,
  countAt,
  hoursAgo,
  parseClaimsAndVolumes,
  snapshotsOf,
  volumeName,
} from "./bucket";
import type { Attempt } from "./bucket";

/** A backup that was due at 02:00 is overdue since one hour. */
const NOW = Date.parse("2027-03-10T09:00:00Z");
const ago = (hours: number): string => hoursAgo(hours, NOW);
const PRESENT = volumeName(1);
const OLD = { volume: volumeName(2), since: ago(900) };
const LATER = { volume: volumeName(3), since: ago(10) };

/** `age`: in hours. By default, a backup is complete, and of the present volume. */
type Backup = Partial<Attempt> & { age: number; ahead?: number };

interface Case {
  age?: number;
  backups?: Backup[];
  annotations?: object;
  metadata?: object;
  spec?: object;
  settings?: Partial<InstalledBackups>;
  /** The names of its released volumes. */
  released?: string[];
}

async function judge(given: Case, form: Attempt["form"] = "moment") {
  const { age = 1000, backups = [], released = [] } = given;
  const lists = boundClaim(PRESENT, ago(age), given.annotations);
  const claimRef = { namespace: "shop", name: "data", uid: "deleted" };
  const objects = await parseClaimsAndVolumes({
    [CLAIMS]: lists[CLAIMS].map(({ metadata, spec }) => ({
      metadata: { ...metadata, ...given.metadata },
      spec: { ...spec, ...given.spec },
    })),
    [VOLUMES]: [
      ...lists[VOLUMES],
      ...released.map((name) => ({
        metadata: { name },
        spec: { claimRef },
        status: { phase: "Released" },
      })),
    ],
  });
  const snapshots = backups.flatMap(({ age: hours, ahead = 0, since = ago(age), ...more }) => {
    const counted = { generation: countAt(since), serial: countAt(ago(hours)) };
    const time = ago(hours - ahead);
    return snapshotsOf({ time, volume: PRESENT, since, form, ...counted, ...more });
  });
  snapshots.forEach((one, index) => (one.id = String(index).padStart(64, "f")));
  const settings = { ...SETTINGS, ...given.settings };
  const { faults = [], claims } = judgePvcBackups({ ...objects, settings, snapshots }, NOW);
  const findings = explainCheckFaults(faults);
  const text = withoutCommandMarks(findings.map((one) => `${one.what}\n${one.remedy}`).join("\n"));
  await parseCommandsIn(text);
  return { faults, row: claims["shop/data"], text };
}

async function parseCommandsIn(text: string): Promise<void> {
  for (const [, words = ""] of text.matchAll(/pulumi-microvm (.*)/g)) {
    await parseCommandLine(words.split(" "));
  }
}

const accepted = (hours: number, again = hours) => ({
  [PVC_DATA_SINCE]: ago(hours),
  [PVC_ACCEPTED]: ago(again),
  [VOLUME_GENERATION]: countAt(ago(again)),
});
const wish = (value: string): Case => ({ annotations: { "k8up.io/backup": value } });
const REPLACED: Case = { age: 5, backups: [{ age: 6, ...OLD }, { age: 1 }] };
const UNBOUND: Case = { backups: [{ age: 1 }], spec: { volumeName: "" } };
const GITEA: Case = { settings: { giteaClaim: "shop/data" } };

describe.each(["moment", "k8up"] as const)("with receipts of the form %s", (form) => {
  test.each<[string, Case, string[]]>([
    ["a fresh backup", { backups: [{ age: 6 }] }, []],
    ["a backup of yesterday", { backups: [{ age: 31 }] }, ["overdue"]],
    ["a late run", { backups: [{ age: 29 }], settings: { pvcSchedule: "0 4 * * *" } }, []],
    ["a weekly schedule", { backups: [{ age: 70 }], settings: { pvcSchedule: "0 2 * * 0" } }, []],
    ["a schedule without a run", { age: 1, settings: { pvcSchedule: "0 3 30 2 *" } }, ["overdue"]],
    ["no backup", {}, ["overdue"]],
    ["no backup, but it is new", { age: 2 }, []],
    ["no backup, but the bucket is new", { settings: { created: ago(2) } }, []],
    ["a backup from the future", { backups: [{ age: 40 }, { age: -2 }] }, ["overdue"]],
    ["backups of another PVC", { backups: [{ age: 1, pvc: "blog/data" }] }, ["overdue"]],
    ["an incomplete one", { backups: [{ age: 6 }, { age: 1, result: "incomplete" }] }, ["attempt"]],
    ["a failure, long ago", { backups: [{ age: 99, result: "failed" }] }, ["attempt"]],
    ["a success after a failure", { backups: [{ age: 6, result: "failed" }, { age: 1 }] }, []],
    ["an exclusion", wish("false"), []],
    ["an exclusion by 0", wish("0"), []],
    ["another value of the annotation", wish("no"), ["overdue"]],
    ["an excluded namespace", { settings: { excludedNamespaces: ["shop"] } }, []],
    ["a deletion", { ...REPLACED, metadata: { deletionTimestamp: ago(0) } }, []],
    ["the task of an interim PVC", { annotations: { [RESTORING_PVC]: "shop/db" } }, []],
    ["a block device", { age: 1, spec: { volumeMode: "Block" } }, ["block"]],
    ["an excluded block device", { ...wish("false"), spec: { volumeMode: "Block" } }, []],
    ["neither backups nor a volume", { spec: { volumeName: "" } }, []],
    ["backups, but no volume", UNBOUND, ["unbound"]],
    ["a deleted volume", { ...UNBOUND, spec: { volumeName: "gone" } }, ["unbound"]],
    ["a new volume", REPLACED, ["replaced"]],
    ["a new volume without a backup", { age: 0, backups: [{ age: 6, ...OLD }] }, ["replaced"]],
    ["an accepted volume", { ...REPLACED, annotations: accepted(4) }, []],
    ["a new volume of Gitea", { ...REPLACED, ...GITEA }, []],
    ["no volume of Gitea", { ...UNBOUND, ...GITEA }, []],
    ["no backup of Gitea", GITEA, ["overdue"]],
    [
      "a second writer",
      { age: 5, backups: [{ age: 2 }, { age: 1, ...OLD }], annotations: accepted(4) },
      ["writer"],
    ],
    [
      "a second writer whose backups fail",
      { backups: [{ age: 1 }, { age: 1, ...OLD, result: "failed" }], annotations: accepted(50) },
      ["writer"],
    ],
    [
      "a declined second writer",
      { age: 5, backups: [{ age: 3, ...OLD }, { age: 1 }], annotations: accepted(4, 2) },
      [],
    ],
    [
      "a declined second writer, whose backup alone is fresh",
      { age: 100, backups: [{ age: 60 }, { age: 3, ...OLD }], annotations: accepted(90, 2) },
      ["overdue"],
    ],
  ])("a PVC with %s", async (_, given, kinds) => {
    expect((await judge(given, form)).faults.map(({ kind }) => kind)).toEqual(kinds);
  });

  /** The last column: the age of the other volume's backup to offer. */
  test.each<[string, Backup[], Case, number | undefined]>([
    ["a later volume", [{ age: 6 }, { age: 5, ...LATER }], {}, 5],
    ["a newer backup of its own", [{ age: 5, ...LATER }, { age: 1 }], {}, 5],
    [
      "a later volume whose last backup is incomplete",
      [{ age: 6 }, { age: 5, ...LATER }, { age: 4, ...LATER, result: "incomplete" }],
      {},
      5,
    ],
    ["a declined volume", [{ age: 5, ...LATER }], { annotations: accepted(3) }, undefined],
    ["one more backup of that", [{ age: 2, ...LATER }], { annotations: accepted(3) }, 2],
    [
      "an earlier volume that its cluster has accepted since",
      [{ age: 7 }, { age: 5, ...OLD, generation: countAt(ago(6)) }],
      { age: 30 },
      5,
    ],
    [
      "a choice that only the receipts remember",
      [
        { age: 5, ...LATER },
        { age: 2, accepted: "true", generation: countAt(ago(3)) },
      ],
      {},
      undefined,
    ],
    ["a later volume whose clock is ahead", [{ age: 6 }, { ...LATER, age: 5, ahead: 55 }], {}, -50],
    [
      "a later volume whose clock is behind",
      [{ age: 6 }, { ...LATER, age: 5, ahead: -2000 }],
      {},
      2005,
    ],
    [
      "a replaced volume whose clock was ahead",
      [{ ...OLD, age: 6, ahead: 5 }, { age: 2 }],
      { age: 4, annotations: accepted(4) },
      undefined,
    ],
    [
      "an attempt that a restore has cut off",
      [{ ...OLD, age: 3, result: "killed", form: "live" }, { age: 2 }],
      { age: 4, annotations: accepted(4) },
      undefined,
    ],
  ])("the other line of a PVC with %s", async (_, backups, more, age) => {
    const { faults } = await judge({ backups, ...more }, form);
    expect(faults).toMatchObject(age ? [{ kind: "writer", other: { time: ago(age) } }] : []);
  });

  test("a rehearsal hides no other fault", async () => {
    const { faults } = await judge({ backups: [{ age: 60 }, { age: 5, ...LATER }] }, form);
    expect(faults.map(({ kind }) => kind)).toEqual(["writer", "overdue"]);
  });
});

test("an attempt without a receipt is no backup, and no failure", async () => {
  const killed: Backup = { age: 1, result: "killed" };
  const fresh = await judge({ backups: [{ age: 6 }, killed] });
  expect(fresh).toMatchObject({ faults: [], row: { state: "scheduled", newest: ago(6) } });
  expect((await judge({ backups: [killed] })).faults).toMatchObject([{ kind: "overdue" }]);
  const failed = await judge({ backups: [{ age: 2, result: "failed" }, killed] });
  expect(failed.faults).toMatchObject([{ kind: "attempt" }]);
});

test("a fault that only an earlier release knows still opens", () => {
  const stored = { kind: "attempt", claim: "shop/data", result: "failed", fault: "stale" };
  expect(judgedFault.parse(stored)).toMatchObject({ fault: "error" });
});

test("a finding has the fault and the cause of the receipt", async () => {
  const last: Backup = {
    age: 1,
    result: "incomplete",
    fault: "room",
    cause: "needs 3GiB, has 1GiB",
  };
  const { text } = await judge({ backups: [last] });
  expect(text).toMatch(/is incomplete.\n.*lacks the room.*\nneeds 3GiB, has 1GiB\n[^]*XFS/);
});

test.each(BACKUP_FAULTS)("the fault %s has a remedy with valid commands", async (fault) => {
  const { remedy } = explainBackupFault("shop/data", { result: "incomplete", fault });
  expect(remedy.split("\n").length).toBeGreaterThan(1);
  await parseCommandsIn(withoutCommandMarks(remedy));
});

test.each([
  [[], "pvc restore shop/data"],
  [[volumeName(9), OLD.volume], `reattach ${OLD.volume} --pvc shop/data`],
  // The backup is of another volume, so this one is older or empty.
  [[volumeName(9)], "pvc restore shop/data"],
])("a new volume beside the released %j gets its data by: %s", async (released, command) => {
  const { text } = await judge({ ...REPLACED, released });
  expect(text.match(/(pvc restore|reattach) .*/g)).toEqual([command]);
});

test("a removed PVC is no fault, and an unread bucket has no verdict", async () => {
  const snapshots = snapshotsOf({ time: ago(99), ...OLD });
  const removed = judgePvcBackups({ settings: SETTINGS, pvcs: [], volumes: [], snapshots }, NOW);
  expect(removed.faults).toEqual([]);
  const objects = await parseClaimsAndVolumes(boundClaim(PRESENT, ago(99)));
  expect(judgePvcBackups({ ...objects, settings: SETTINGS, snapshots: undefined }, NOW)).toEqual({
    claims: { "shop/data": { state: "scheduled" } },
  });
});

test.each([
  ["hourly", 2.9, 0],
  ["hourly", 3.1, 1],
  ["daily", 29.9, 0],
  ["daily", 30.1, 1],
  ["weekly", 173.9, 0],
  ["weekly", 174.1, 1],
  ["none", 999, 0],
] as const)("a cluster with %s backups has, after %d hours, %d faults", (when, hours, count) => {
  const settings = { ...SETTINGS, clusterSchedule: when };
  const newest = ago(hours);
  expect(judgeClusterBackup(settings, { newest, failure: "" }, NOW)).toHaveLength(count);
  const none = { newest: undefined, failure: undefined };
  expect(judgeClusterBackup({ ...settings, created: newest }, none, NOW)).toHaveLength(count);
});
