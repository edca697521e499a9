/** The PVCs of one app in the plan of `recover`: their run, and their worker. */
import type { PvcSnapshot } from "../../../../../src/backups/rules/receipts";
import type { PvcFacts, WorkerRoom } from "../../../../../src/recovery/commands/recover/pvcFacts";
import { planPvcsForRecovery } from "../../../../../src/recovery/commands/recover/pvcPlan";
import { describePvcFate } from "../../../../../src/recovery/commands/recover/pvcText";
import {
  judgeLocalPvcs,
  observeWorkerRoom,
} from "../../../../../src/recovery/commands/recover/observeRoom";
import { describeMomentsOfApps } from "../../../../../src/recovery/commands/recover/oneRun";
import { askMember } from "../../../../../src/observation/workerDisks";

jest.mock("../../../../../src/observation/workerDisks");

const GIB = 1024 ** 3;
const timeOf = (day: number, second = 0) => new Date(Date.UTC(2027, 0, day, 0, 0, second)).toJSON();

/** It has 2 GiB, and is of the run of that day. */
function backup(name: string, day: number, more = {}): PvcSnapshot {
  const time = timeOf(day);
  const run = { run: `run-${day}`, runTime: time, runPvcs: 2, attempt: `${day}`, node: "kw2" };
  return {
    id: `${name}-${day}`,
    time,
    storedAs: { namespace: "shop", name },
    content: { files: 1, bytes: 2 * GIB },
    receipt: { claim: name, result: "complete", volume: name, since: timeOf(1), ...run, ...more },
  };
}
const backups = (db: PvcSnapshot[], files: PvcSnapshot[]) => ({
  snapshots: new Map([
    ["shop/db", db],
    ["shop/files", files],
  ]),
});
const worker = (node: string, spareGiB: number, takesAnyPod = true): WorkerRoom => ({
  node,
  spareBytes: spareGiB * GIB,
  disk: { key: `${node}.var`, sizeMiB: 4096 },
  takesAnyPod,
});
const volume = (name: string, data: "gone" | "present", node?: string) => ({
  name,
  pvc: `shop/${name}`,
  data,
  node,
  since: Date.parse(timeOf(1)),
  generation: 0,
  isChosen: false,
});

function plan(changes: Partial<PvcFacts>) {
  const facts: PvcFacts = {
    cluster: { state: "new" },
    volumes: [],
    ...backups([backup("db", 2)], [backup("files", 2)]),
    stated: ["shop/db", "shop/files"],
    workers: [worker("kw1", 50), worker("kw2", 5)],
    isLocal: () => true,
    isBucketUnread: false,
    owed: [],
    directories: [],
    unreadVms: [],
    recovery: undefined,
    ...changes,
  };
  const claims = planPvcsForRecovery(facts);
  const restores = claims.filter((one) => one.action === "restore");
  return {
    ids: restores.map(({ snapshot }) => snapshot.id),
    nodes: restores.map(({ node }) => node),
    passedOver: claims.flatMap(({ other }) => other.snapshots.map(({ id }) => id)),
    row: describePvcFate(claims[0], facts),
    moments: describeMomentsOfApps(claims, facts),
  };
}

describe("the lost PVCs of an app", () => {
  const INCOMPLETE = { result: "incomplete", fault: "room" };
  const DB = [backup("db", 2), backup("db", 3)];

  test("get the last run in which both are complete", () => {
    const files = [backup("files", 2), backup("files", 3, INCOMPLETE)];
    expect(plan(backups(DB, files))).toMatchObject({
      ids: ["db-2", "files-2"],
      passedOver: ["db-3", "files-3"],
      moments: ["In shop, db and files get the backups of one run: one moment."],
    });
  });

  test("on two workers have their own moments", () => {
    const files = [backup("files", 3, { node: "kw1", attempt: "b", moment: timeOf(3, 4) })];
    expect(plan(backups(DB, files))).toMatchObject({
      nodes: ["kw2", "kw1"],
      moments: [expect.stringContaining("one run: moments 4 s apart")],
    });
  });

  test("without a run in common get their own last backups", () => {
    const db = [backup("db", 2, INCOMPLETE), backup("db", 3)];
    const files = [backup("files", 2), backup("files", 3, INCOMPLETE)];
    expect(plan(backups(db, files))).toMatchObject({
      ids: ["db-3", "files-2"],
      moments: [expect.stringMatching(/no complete run in common: .* 1440 min apart/)],
    });
  });

  test.each([
    ["may be deleted", 3, ["shop/db"]],
    ["has had no backup for long", 6, ["shop/db", "shop/files"]],
  ])("do not go back for one that %s", (_, day, stated) => {
    const db = [backup("db", 2), backup("db", day, { runPvcs: 1 })];
    const { ids } = plan({ ...backups(db, [backup("files", 2)]), stated });
    expect(ids).toEqual([`db-${day}`, "files-2"]);
  });

  test("are older than one that has survived", () => {
    expect(plan({ volumes: [volume("files", "present", "kw1")] }).moments).toEqual([
      "In shop, the data of files is newer than that of db.",
    ]);
  });
});

describe("a PVC that gets a backup", () => {
  const RUNNING = { cluster: { state: "running" as const } };

  test("returns to the worker of its receipt, or else of its volume", () => {
    expect(plan({})).toMatchObject({
      nodes: ["kw2", "kw2"],
      row: expect.stringMatching(/, on kw2$/),
    });
    const volumes = [volume("db", "gone", "kw1"), volume("files", "gone", "kw1")];
    expect(plan({ ...RUNNING, volumes }).nodes).toEqual(["kw1", "kw1"]);
  });

  test.each([
    ["lacks the room", [worker("kw2", 3)]],
    ["is no longer a worker", []],
  ])("moves with its sibling if that one %s", (cause, home) => {
    const workers = [worker("kw0", 99, false), worker("kw1", 4), worker("kw3", 5), ...home];
    expect(plan({ workers })).toMatchObject({
      nodes: ["kw3", "kw3"],
      row: expect.stringContaining(`, on kw3, because kw2 ${cause}`),
    });
  });

  test("does not take the room of another app that returns to its worker", () => {
    const { snapshots } = backups([backup("db", 2)], [backup("files", 2)]);
    snapshots.set("wiki/pages", [backup("pages", 2, { node: "kw1" })]);
    expect(() => plan({ snapshots, workers: [worker("kw1", 5)] })).toThrow("room for 3GiB");
  });

  test("is refused with a size that fits, if no worker has the room", () => {
    const refusal = expect.objectContaining({
      message: expect.stringMatching(
        /shop\/db and shop\/files need 4GiB, but kw2 has room for 1GiB/,
      ),
      remedy: expect.stringContaining("kw2.var to 8GiB"),
    });
    expect(() => plan({ workers: [worker("kw1", 3), worker("kw2", 1)] })).toThrow(refusal);
    expect(plan({ workers: [worker("kw2", 1 + 4 * 0.85)] }).nodes).toEqual(["kw2", "kw2"]);
  });

  test("does not leave a sibling that has survived", () => {
    const volumes = [volume("db", "gone", "kw2"), volume("files", "present", "kw2")];
    const workers = [worker("kw1", 50), worker("kw2", 1)];
    expect(() => plan({ ...RUNNING, volumes, workers })).toThrow("kw2 has room for 1GiB");
  });

  test("continues where an interrupted restore has begun", () => {
    const source = { kind: "backup", snapshot: "db-2", node: "kw1" } as const;
    const owed = [{ pvc: "shop/db", source, isBegun: true }];
    expect(plan({ owed, workers: [worker("kw1", 0), worker("kw2", 9)] }).nodes[0]).toBe("kw1");
  });

  test("needs no room on a worker if it is on network storage", () => {
    const facts = { volumes: [volume("db", "gone")], isLocal: () => false };
    expect(plan({ ...facts, workers: [worker("kw2", 0)] }).nodes).toEqual([undefined, undefined]);
  });
});

test("a new worker has its size as room, and another what is free or added", async () => {
  jest.mocked(askMember).mockResolvedValue({ answer: Promise.resolve({ spareKiB: 1024 ** 2 }) });
  const volumes = [
    { name: "var", mountPoint: "/var", sizeMiB: 1024, image: "/var.img" },
    { name: "data", mountPoint: "/var/openebs", sizeMiB: 20 * 1024, image: "/data.img" },
    { name: "other", mountPoint: "/var/open", sizeMiB: 1, image: "/other.img" },
  ];
  const vm = (name: string, role = "worker") => ({
    name,
    hostName: name,
    role,
    running: true,
    taints: [],
    volumes,
  });
  const images = new Map([["/data.img", { sizeBytes: 10 * GIB }]]);
  const pool = {
    closed: () => undefined,
    get: () => ({ read: () => Promise.resolve({ images }) }),
  };
  const site = { vms: [vm("kc1", "controller"), vm("kw1"), vm("kw2")] };
  expect(await observeWorkerRoom({ pool }, site, [], ["kw2"])).toMatchObject([
    { node: "kw1", spareBytes: 9.5 * GIB, disk: { key: "kw1.data" } },
    { node: "kw2", spareBytes: 17 * GIB },
  ]);
});

test.each([
  [["openebs"], [true, true, false]],
  [
    ["openebs", "rookCeph"],
    [false, true, false],
  ],
])("with the add-ons %j, only a PVC of a known class is local", async (names, expected) => {
  const classes = new Map([
    ["shop/local", "openebs-hostpath"],
    ["shop/shared", "nfs"],
  ]);
  const site = { gitOps: { seeds: names.map((name) => ({ name })) } };
  const isLocal = await judgeLocalPvcs(site, [], classes);
  expect(["shop/of-chart", "shop/local", "shop/shared"].map(isLocal)).toEqual(expected);
});
