/** `status` judges backups in TypeScript, and the daily check in jq. Both get the same cases. */
import { execFileSync } from "node:child_process";
import { observeClaimBackups } from "../../clients/k8up/health";
import { assembleScript } from "../../clients/ssh/script";
import { CLAIM_ACCEPTED, CLAIM_DATA_SINCE } from "../../contract/claimBackups";
import { findClusterBackupFaults } from "../../operations/status/findings/clusterBackups";
import { NOTHING_OBSERVED } from "../../operations/status/findings/observedStack";
import { VOLUMES, clusterWith } from "../unit/clients/apps/objects";
import { schedule } from "../unit/clients/k8up/objects";

const PRESENT = "pvc-5f0c1a2b-3c4d-4e5f-8a6b-7c8d9e0f1a2b";
const START = Date.now();
const ago = (hours: number): string =>
  new Date(START - hours * 3_600_000).toISOString().replace(/\.\d+/, "");

/** Returns the faults as lines of JSON. The command finds the inputs in $1, $2 and so on. */
function runVerdict(command: string, ...inputs: unknown[]): string {
  const script = assembleScript("backup-verdicts") + command;
  const texts = inputs.map((one) => JSON.stringify(one));
  return execFileSync("bash", ["-c", script, "bash", ...texts], { encoding: "utf8" });
}

const kindsIn = (output: string): string[] =>
  [...output.matchAll(/"kind":"(\w+)"/g)].map(([, kind = ""]) => kind);

const judge = (command: string, ...inputs: unknown[]): string[] =>
  kindsIn(runVerdict(command, ...inputs));

test.each([
  ["hourly", 2.9, false],
  ["hourly", 3.1, true],
  ["daily", 29.9, false],
  ["daily", 30.1, true],
  ["weekly", 173.9, false],
  ["weekly", 174.1, true],
] as const)("a cluster with %s backups, after %d hours: overdue is %s", (when, hours, isLate) => {
  const name = `${ago(hours).replace(/[-:]/g, "")}.tar.gz.age`;
  const stack = {
    ...NOTHING_OBSERVED,
    clusterBackups: { backups: [{ name, bytes: 1 }], unread: {} },
    backupDuty: { schedule: when, since: 0, members: {} },
  };
  expect(findClusterBackupFaults(stack, START)).toHaveLength(isLate ? 1 : 0);
  const newest = { time: Date.parse(ago(hours)) / 1000 };
  expect(judge(`judge_cluster_backup ${when} "" <<<"$1"`, newest)).toEqual(
    isLate ? ["cluster"] : [],
  );
});

/** Times are hours before now. By default, a backup is complete, and of the present volume. */
interface Backup {
  age: number;
  volume?: string;
  since?: number;
  /** When its volume was last accepted. */
  chosen?: number;
  result?: string;
}
interface Claim {
  age?: number;
  backups: Backup[];
  annotations?: object;
  isUnbound?: true;
  hasSchedule?: false;
}

const OLD = { volume: "pvc-old", since: 900 };
const LATER = { volume: "pvc-later", since: 10 };
const accepted = (hours: number) => ({
  [CLAIM_ACCEPTED]: ago(hours),
  [CLAIM_DATA_SINCE]: ago(hours),
});

const wish = (value: string) => ({ "k8up.io/backup": value });

const CLAIMS: [string, Claim, string[]][] = [
  ["a fresh backup", { backups: [{ age: 29 }] }, []],
  ["an old backup", { backups: [{ age: 31 }] }, ["claim"]],
  ["no backup", { backups: [] }, ["claim"]],
  ["no backup, but it is new", { age: 2, backups: [] }, []],
  ["a backup from the future", { backups: [{ age: 40 }, { age: -2 }] }, ["claim"]],
  ["unreadable files", { backups: [{ age: 25 }, { age: 1, result: "incomplete" }] }, ["claim"]],
  ["a success after a failure", { backups: [{ age: 25, result: "failed" }, { age: 1 }] }, []],
  ["an exclusion", { backups: [], annotations: wish("false") }, []],
  ["an exclusion by 0", { backups: [], annotations: wish("0") }, []],
  ["an inclusion", { backups: [{ age: 1 }], annotations: wish("True") }, []],
  ["an inclusion, but no backup", { backups: [], annotations: wish("T") }, ["claim"]],
  ...["yes", "no", "tRue", "fAlse", "", "deleted"].map((value): [string, Claim, string[]] => [
    `the annotation "${value}"`,
    { backups: [{ age: 1 }], annotations: wish(value) },
    ["skipped"],
  ]),
  ['"yes", and no backup', { backups: [], annotations: wish("yes") }, ["skipped", "claim"]],
  [
    '"yes", and no schedule',
    { backups: [], annotations: wish("yes"), hasSchedule: false },
    ["unscheduled"],
  ],
  [
    "a declined second writer, whose backup alone is fresh",
    {
      age: 100,
      backups: [{ age: 60 }, { age: 3, ...OLD }],
      annotations: { ...accepted(90), [CLAIM_ACCEPTED]: ago(2) },
    },
    ["claim"],
  ],
  ["no schedule", { backups: [], hasSchedule: false }, ["unscheduled"]],
  ["backups, but no volume", { backups: [{ age: 1 }], isUnbound: true }, ["unbound"]],
  ["a new volume", { age: 5, backups: [{ age: 6, ...OLD }, { age: 1 }] }, ["replaced"]],
  [
    "an accepted volume",
    { age: 5, backups: [{ age: 6, ...OLD }, { age: 1 }], annotations: accepted(4) },
    [],
  ],
  [
    "a second writer",
    { age: 5, backups: [{ age: 2 }, { age: 1, ...OLD }], annotations: accepted(4) },
    ["writer"],
  ],
  [
    "a declined second writer",
    {
      age: 5,
      backups: [{ age: 3, ...OLD }, { age: 1 }],
      annotations: { ...accepted(4), [CLAIM_ACCEPTED]: ago(2) },
    },
    [],
  ],
];

/** Returns the output of the daily check, and what `status` observes. */
async function judgeTwice(given: Claim) {
  const { age = 1000, annotations = {} } = given;
  const metadata = { name: "data", namespace: "shop", creationTimestamp: ago(age), annotations };
  const claim = { metadata, spec: given.isUnbound ? {} : { volumeName: PRESENT } };
  const namespace = given.hasSchedule === false ? "blog" : "shop";
  const ofSchedule = { name: "claim-backups", namespace, creationTimestamp: ago(1000) };
  const schedules = [{ ...schedule(namespace), metadata: ofSchedule }];
  const snapshots = given.backups.flatMap((backup) => {
    const { volume = PRESENT, since = age, result = "complete" } = backup;
    const chosen = backup.chosen === undefined ? "" : `&chosen=${ago(backup.chosen)}`;
    const fields = `volume=${volume}&since=${ago(since)}${chosen}&result=${result}`;
    const receipt = `/receipt?claim=data&${fields}`;
    const paths = result === "failed" ? [receipt] : ["/data/data", receipt];
    return paths.map((path) => ({
      id: path + String(backup.age),
      time: ago(backup.age),
      paths: [path],
    }));
  });

  const settings = {
    metadata: { creationTimestamp: ago(1000) },
    data: { claimHours: "30", namespaces: "[]" },
  };
  const items = [
    { kind: "PersistentVolumeClaim", ...claim },
    { kind: "Schedule", ...schedules[0] },
  ];
  const stored = snapshots.map((one) => ({ ...one, hostname: "shop" }));
  const output = runVerdict('judge_claims <<<"$*"', settings, { items }, stored);

  const { objects } = clusterWith({
    "/apis/k8up.io/v1/schedules": schedules,
    "/apis/k8up.io/v1/snapshots": snapshots.map(({ time, ...rest }) => ({
      metadata: { namespace: "shop" },
      spec: { ...rest, date: time, repository: "s3:https://s3/b" },
    })),
    "/apis/k8up.io/v1/backups": [],
    "/apis/k8up.io/v1/prunes": [],
    "/api/v1/persistentvolumeclaims": [claim],
    [VOLUMES]: [{ metadata: { ...metadata, name: PRESENT }, spec: {} }],
  });
  return { output, seen: await observeClaimBackups(objects) };
}

test.each(CLAIMS)("a claim with %s", async (_, given, kinds) => {
  const { output, seen } = await judgeTwice(given);
  expect(kindsIn(output)).toEqual(kinds);
  const own = seen?.claims["shop/data"];
  const ofStatus = {
    writer: own?.foreign,
    skipped: own?.skipped,
    unbound: seen?.unbound,
    unscheduled: own?.state === "unscheduled",
    replaced: own?.unrestored,
    claim: own?.state === "overdue" || own?.lastFailure,
  };
  expect(Object.entries(ofStatus).flatMap(([kind, is]) => (is ? kind : []))).toEqual(kinds);
});

test.each([
  ["git/gitea-shared-storage", "git/gitea-shared-storage", []],
  ["git/repos", "git/repos", []],
  ["code/gitea-shared-storage", "git/gitea-shared-storage", ["unscheduled"]],
  ["gitea/gitea-shared-storage", undefined, ["unscheduled"]],
])("%s without a schedule, if our Gitea has %s", (title, giteaClaim, kinds) => {
  const [namespace, name] = title.split("/");
  const metadata = { namespace, name, creationTimestamp: ago(1000) };
  const items = [{ kind: "PersistentVolumeClaim", metadata, spec: { volumeName: PRESENT } }];
  const settings = { data: { claimHours: "30", namespaces: "[]", giteaClaim } };
  expect(judge('judge_claims <<<"$*"', settings, { items }, [])).toEqual(kinds);
});

/** The last column: the age of the other line's backup to offer, and whether that line is later. */
test.each<[string, Claim, [number, boolean] | undefined]>([
  ["a later volume", { backups: [{ age: 20 }, { age: 5, ...LATER }] }, [5, true]],
  [
    "a later volume, and a newer stale backup",
    { backups: [{ age: 5, ...LATER }, { age: 20 }, { age: 1 }] },
    [5, true],
  ],
  [
    "a later volume whose last backup is incomplete",
    { backups: [{ age: 20 }, { age: 5, ...LATER }, { age: 4, ...LATER, result: "incomplete" }] },
    [5, true],
  ],
  [
    "two later volumes",
    {
      backups: [
        { age: 20 },
        { age: 5, ...LATER, volume: "pvc-last", since: 6 },
        { age: 4, ...LATER },
      ],
    },
    [5, true],
  ],
  [
    "a later volume, declined since",
    { backups: [{ age: 20 }, { age: 5, ...LATER }], annotations: accepted(3) },
    undefined,
  ],
  [
    "a declined volume that has another backup",
    { backups: [{ age: 20 }, { age: 2, ...LATER }], annotations: accepted(3) },
    [2, false],
  ],
  [
    "an earlier volume",
    { age: 30, backups: [{ age: 20 }, { age: 5, ...OLD }], annotations: accepted(30) },
    [5, false],
  ],
  [
    "an earlier volume that its cluster has accepted since",
    { age: 30, backups: [{ age: 20 }, { age: 5, ...OLD, chosen: 6 }] },
    [5, true],
  ],
  [
    "a choice that only the receipts remember",
    {
      backups: [
        { age: 5, ...LATER },
        { age: 2, chosen: 3 },
      ],
    },
    [5, false],
  ],
  [
    "a volume from the future",
    { backups: [{ age: 20 }, { age: -50, ...LATER, since: -40 }] },
    undefined,
  ],
])("the other line of a claim with %s", async (_, given, expected) => {
  const { output, seen } = await judgeTwice(given);
  const other = expected && {
    snapshot: `/data/data${expected[0]}`,
    time: ago(expected[0]),
    isLater: expected[1],
  };
  const { otherLine, newest } = seen?.claims["shop/data"] ?? {};
  expect(otherLine).toEqual(other);
  const faults = output
    .split("\n")
    .filter(Boolean)
    .map((line): unknown => JSON.parse(line));
  expect(faults).toMatchObject(other ? [{ kind: "writer", lines: { newest, other } }] : []);
});

test("a refused attempt of another cluster spoils no backup of its second", async () => {
  const backups = [{ age: 1 }, { age: 1, ...OLD, result: "failed" }];
  const { output, seen } = await judgeTwice({ age: 50, backups, annotations: accepted(50) });
  expect(seen?.claims["shop/data"]).toEqual({
    state: "scheduled",
    newest: ago(1),
    accepted: ago(50),
  });
  expect(kindsIn(output)).toEqual(["writer"]);
  expect(output).toContain("has made no backup");
});
