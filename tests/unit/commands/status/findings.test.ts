/** The list of findings: worse never looks better, and each cause is said once. */
import fc from "fast-check";
import { asRead, knownRows, knownValue } from "../../../../src/base/reading";
import { withoutCommandMarks } from "../../../../src/contract/commands";
import { unreadApps } from "../../../../src/observation/apps";
import { listFaultsWithDrift } from "../../../../src/commands/plan/drift";
import { listStackFindings } from "../../../../src/commands/status/findings/list";
import {
  NOTHING_OBSERVED,
  tabulateStack,
} from "../../../../src/commands/status/findings/observedStack";
import type { ObservedStack } from "../../../../src/commands/status/findings/observedStack";
import type { BackupCheckFault } from "../../../../src/backups/clients/check";
import type { JudgedFault } from "../../../../src/backups/rules/judge";
import { SETTINGS, hoursAgo } from "../../backups/rules/bucket";
import { appsWith, failedRead, statusOf } from "./statusOf";
import { documented } from "../../../troubleshooting";

const GIB = 1024 * 1024;
const OK = { condition: "ok" as const, drifted: [], reason: "" };
const PLACES = { kc1: "hv1", kw1: "hv1", kw2: "hv2" };

const backupOf = (hours: number, bytes = 1) => ({
  name: `${hoursAgo(hours).replace(/[-:]|\.\d+/g, "")}.tar.gz.age`,
  bytes,
  hosts: ["hv2"],
});

const diskWith = (usedGiB: number, freeGiB: number, unwrittenGiB: number) => ({
  host: "hv3",
  space: { mountPoint: "/data", usedKiB: usedGiB * GIB, freeKiB: freeGiB * GIB },
  unwrittenKiB: unwrittenGiB * GIB,
});

function healthyStack(): ObservedStack {
  const host = { reason: "", remedy: "", rebootRequired: false, failedChecks: [], room: undefined };
  const vm = { address: "", vcpu: 1, memoryMiB: 1, diskMiB: 1, running: true, stale: false };
  const member = { ...OK, k0sVersion: "", state: "ready" };
  const local = { size: "1Gi", storage: "local", copy: "no", data: "present" } as const;
  const stack = {
    ...structuredClone(NOTHING_OBSERVED),
    hypervisors: asRead(["hv1", "hv2", "hv3"].map((name) => ({ ...host, name, state: "ok" }))),
    vms: asRead(
      Object.entries(PLACES).map(([name, hypervisor]) => ({ ...OK, ...vm, name, hypervisor })),
    ),
    members: asRead(
      Object.keys(PLACES).map((name) => ({
        ...member,
        name,
        role: name === "kc1" ? "controller" : "worker",
      })),
    ),
    disks: [diskWith(10, 90, 50)],
    clusterBackups: { backups: [backupOf(3)], unread: {} },
    backupDuty: { schedule: "daily", since: 0, members: {} },
    apps: appsWith({
      pvcs: [{ ...local, claim: "shop/data", place: "kw1", lostWith: ["hv1"] }],
      dailyCheck: {
        ...SETTINGS,
        clusterSchedule: "daily",
        result: { time: hoursAgo(2), isUrlCalled: true, faults: [] },
        upload: { time: hoursAgo(3), name: "", fault: "" },
      },
      backups: {
        claims: { "shop/data": { state: "scheduled", newest: hoursAgo(3) } },
        faults: [],
      },
    }),
  };
  return { ...stack, apps: { ...stack.apps, diskReports: [] } };
}

const set = (target: object | undefined, values: object): object =>
  Object.assign(target ?? {}, values);

/** As the provider observes it. Only hv1 has a controller. */
function killHost(stack: ObservedStack, host: string): void {
  const reason = `${host}: no route`;
  const unread = { condition: "unread", reason };
  set(
    knownRows(stack.hypervisors).find(({ name }) => name === host),
    { state: "unreachable", reason },
  );
  set(stack.clusterBackups?.unread, { [host]: "unreachable" });
  for (const vm of knownRows(stack.vms).filter(({ hypervisor }) => hypervisor === host)) {
    set(vm, { ...unread, running: null });
    set(
      knownRows(stack.members).find(({ name }) => name === vm.name),
      { ...unread, state: "unknown" },
    );
  }
  if (host !== "hv1") return;
  const noApi = { condition: "unread" as const, reason: `no controller answers: ${reason}` };
  for (const member of knownRows(stack.members)) set(member, { ...noApi, state: "unknown" });
  stack.others.push({
    ...OK,
    ...noApi,
    resource: "Seed cilium",
    subject: "cilium",
    hypervisor: "",
  });
  stack.apps = unreadApps({ ...failedRead("the apps", "no member is ready"), skipped: "no API" });
}

interface Harm {
  /** What the screen says of it. */
  says: RegExp;
  severity?: "warning" | "note";
  /** The harms after which it cannot be observed. */
  needsNone?: string[];
  add(stack: ObservedStack): unknown;
}

const IN_API = ["hv1 dead"];
const foundByCheck = (fault: BackupCheckFault, says = /./): Harm => ({
  says,
  needsNone: IN_API,
  add: ({ apps }) => knownValue(apps?.dailyCheck)?.result?.faults.push(fault),
});
const foundByJudge = (fault: JudgedFault, says: RegExp): Harm => ({
  says,
  needsNone: IN_API,
  add: ({ apps }) => knownValue(apps?.backups)?.faults?.push(fault),
});
const NO_INODES = { mountPoint: "/var", of: "inodes", isFull: true } as const;
const reportOf = (vm: string, more: object) => ({
  vm,
  node: vm,
  shortages: [],
  inMemory: [],
  lost: [],
  unsaved: [],
  ...more,
});
const FRIDAY = "2027-01-01T00:00:00Z";

const HARMS: Record<string, Harm> = {
  "hv1 dead": { says: /hv1: no route/, add: (stack) => killHost(stack, "hv1") },
  "hv2 dead": { says: /hv2: no route/, add: (stack) => killHost(stack, "hv2") },
  "open recovery": {
    says: /A recovery has not ended/,
    add: (stack) => set(stack, { isInRecovery: true }),
  },
  "disk full": { says: /99% full/, add: ({ disks }) => disks.push(diskWith(99, 1, 0)) },
  "disk unread": {
    says: /free space .* not read/,
    add: ({ disks }) => disks.push({ host: "hv3", unwrittenKiB: 0 }),
  },
  "old backup": {
    says: /The newest .* is of 2020-01-01/,
    add: ({ clusterBackups }) =>
      set(clusterBackups, { backups: [{ ...backupOf(0), name: "20200101T000000Z.tar.gz.age" }] }),
  },
  "backups unread": {
    says: /Not read: the backups on hv3/,
    add: ({ clusterBackups }) => set(clusterBackups?.unread, { hv3: "I/O error" }),
  },
  certificates: {
    says: /expire tomorrow/,
    add: ({ reports }) => reports.push({ resource: "c", text: "expire tomorrow", isFault: true }),
  },
  move: {
    says: /move of kw2 has not ended. It is down/,
    needsNone: ["hv2 dead"],
    add: ({ vms }) => set(knownRows(vms)[2], { isMoving: true, running: false }),
  },
  "data gone": {
    says: /data of 1 PVC is gone/,
    needsNone: [...IN_API, "claims unread"],
    add: ({ apps }) => set(knownRows(apps?.pvcs)[0], { data: "gone" }),
  },
  "data owed": {
    says: /pods of wiki wait for their data:\s+wiki\/db for the backup 5f1c2b0a/,
    needsNone: IN_API,
    add: ({ apps }) => {
      const source = { kind: "backup", snapshot: "5f1c2b0a77" };
      set(apps, { owed: asRead([{ claim: { namespace: "wiki", name: "db" }, source }]) });
    },
  },
  "backup failed": foundByJudge(
    { kind: "attempt", claim: "shop/db", result: "failed" },
    /shop\/db has failed/,
  ),
  "backup overdue": foundByJudge({ kind: "overdue", claim: "blog/db" }, /blog\/db is overdue/),
  "block device": foundByJudge({ kind: "block", claim: "vm/disk" }, /Nothing backs up vm\/disk/),
  "second writer": foundByJudge(
    { kind: "writer", claim: "shop/data", time: FRIDAY },
    /another volume as shop\/data/,
  ),
  "changed pack": foundByCheck(
    { kind: "damaged", repository: "claims", cause: "2 errors" },
    /2 errors/,
  ),
  "wrong keys": foundByCheck({ kind: "store", cause: "Access Denied" }, /Access Denied/),
  "second cluster": foundByCheck({ kind: "twin", time: FRIDAY }, /second cluster sends/),
  "disk of a foreign node": {
    says: /warns of pi: its disk \/var is full: no inodes left/,
    needsNone: IN_API,
    add: ({ apps }) => {
      apps?.diskReports?.push(reportOf("pi", { shortages: [NO_INODES] }));
      foundByCheck({ kind: "disk", node: "pi", shortages: [NO_INODES] }).add({ apps });
    },
  },
  "hostPath in memory": {
    says: /kw2 has \/srv\/old in memory, so a power cut erases/,
    needsNone: IN_API,
    add: ({ apps }) => apps?.diskReports?.push(reportOf("kw2", { inMemory: ["/srv/old"] })),
  },
  "hostPath erased": {
    says: /kw1 has lost the data in \/srv\/gone/,
    needsNone: IN_API,
    add: ({ apps }) => apps?.diskReports?.push(reportOf("kw1", { lost: ["/srv/gone"] })),
  },
  "stray directory": {
    says: /kw1: \/var\/pvc-1, 2MiB, last write 2027-01-01 00:00/,
    severity: "warning",
    needsNone: IN_API,
    add: ({ apps }) => {
      const found = {
        vm: "kw1",
        volume: "pvc-1",
        path: "/var/pvc-1",
        sizeKiB: 2048,
        lastWrite: "2027-01-01",
      };
      set(apps, { strayDirectories: asRead([found]) });
    },
  },
  wiped: foundByCheck({ kind: "wiped", address: "s3:nas/prod" }, /s3:nas/),
  "foreign node down": foundByCheck(
    { kind: "member", member: "pi", since: FRIDAY },
    /is down since/,
  ),
  "upload failed": {
    says: /quota exceeded/,
    needsNone: IN_API,
    add: ({ apps }) => set(knownValue(apps?.dailyCheck), { upload: { fault: "quota exceeded" } }),
  },
  "check stopped": {
    says: /No check of the backups has ended/,
    needsNone: IN_API,
    add: ({ apps }) => set(knownValue(apps?.dailyCheck)?.result, { time: hoursAgo(31) }),
  },
  "claims unread": {
    says: /timed out/,
    needsNone: IN_API,
    add: ({ apps }) => set(apps, { pvcs: failedRead("the PVCs", "timed out") }),
  },
  "Services unread": {
    says: /Not read: the Services/,
    needsNone: IN_API,
    add: (stack) => set(stack, { services: failedRead("the Services", "forbidden") }),
  },
  "a new field unread": {
    says: /Not read: the future/,
    add: (stack) => set(stack, { later: [{ deep: failedRead("the future", "no answer") }] }),
  },
  "PVC deleted": {
    says: /The PVC shop\/files is deleted/,
    needsNone: IN_API,
    add: ({ apps }) =>
      knownRows(apps?.terminatingPvcs).push({ claim: "shop/files", hasVolume: true, pods: [] }),
  },
  "namespace stays": {
    says: /The namespace wiki is deleted/,
    severity: "warning",
    needsNone: IN_API,
    add: ({ apps }) =>
      apps?.terminating.push(
        asRead([{ kind: "Namespace", namespace: "", name: "wiki", cause: "" }]),
      ),
  },
  "app down": {
    says: /db: 0 of 1/,
    severity: "warning",
    needsNone: IN_API,
    add: ({ apps }) =>
      knownRows(apps?.unready).push({
        workload: "db",
        namespace: "a",
        state: "0 of 1",
        cause: "",
        isDown: true,
      }),
  },
  reboot: {
    says: /hv3 needs a reboot/,
    severity: "warning",
    add: ({ hypervisors }) => set(knownRows(hypervisors)[2], { rebootRequired: true }),
  },
  "app unready": {
    says: /web: 1 of 2/,
    severity: "note",
    needsNone: IN_API,
    add: ({ apps }) =>
      knownRows(apps?.unready).push({
        workload: "web",
        namespace: "a",
        state: "1 of 2",
        cause: "",
      }),
  },
};

const failsDrift = (stack: ObservedStack): boolean =>
  listFaultsWithDrift(listStackFindings(stack, Date.now()), { drift: [], isWhole: true }).length >
  0;

test("a healthy stack has no finding", () => {
  expect(statusOf(healthyStack())).toMatchObject({ findings: [], isFine: true });
  expect(statusOf(healthyStack()).text).toContain("Daily check of the backups: good, 2h ago.");
});

test.each(Object.entries(HARMS))("%s is one finding, and the last line counts it", (name, harm) => {
  const { severity = "fault" } = harm;
  const stack = healthyStack();
  harm.add(stack);
  const { findings, isFine, text } = statusOf(stack);
  expect(findings).toMatchObject([{ severity, cause: expect.stringMatching(harm.says) }]);
  expect([isFine, failsDrift(stack)]).toEqual([severity === "note", severity === "fault"]);
  const verdict = name.endsWith(" unread") ? "^Not checked: \\w" : `1 ${severity}: \\w`;
  expect(text.split("\n").at(-1)).toMatch(RegExp(verdict));
});

test.each([
  ["data gone", documented("lost data")],
  ["backup failed", documented("failed backup")],
  ["backup overdue", documented("overdue backup")],
  ["check stopped", documented("silent check")],
  ["move", documented("unfinished move")],
])("%s has the message that the manual quotes", (name, message) => {
  const stack = healthyStack();
  HARMS[name]?.add(stack);
  expect(statusOf(stack).text).toMatch(message);
});

test("the data of a hostPath counts as unsaved", () => {
  const stack = healthyStack();
  stack.apps?.diskReports?.push(reportOf("kw2", { unsaved: ["/srv/photos"] }));
  const { text, isFine } = statusOf(stack);
  expect(text).toMatch(/Nothing is down. Without a backup: \/srv\/photos on kw2$/);
  expect(isFine).toBe(true);
});

test("what the check has found on a worker gives way to a newer report, and stays without", () => {
  const stack = healthyStack();
  foundByCheck({ kind: "disk", node: "pi", shortages: [NO_INODES] }).add(stack);
  foundByCheck({ kind: "memory", node: "kw2", paths: ["/srv/old"] }).add(stack);
  expect(statusOf(stack).findings).toEqual([]);
  set(stack.apps, { diskReports: undefined });
  expect(statusOf(stack).findings).toHaveLength(2);
});

test("a worker that waits for its restart, and has never reported, is named", () => {
  const stack = healthyStack();
  stack.apps?.diskReports?.push(reportOf("kw1", { time: 1 }), reportOf("kw2", {}));
  expect(statusOf(stack).findings).toEqual([]);
  for (const vm of knownRows(stack.vms)) set(vm, { stale: true });
  expect(statusOf(stack).text.match(/\w+(?= does not keep hostPaths)/g)).toEqual(["kw2"]);
});

test("a worker without a report for an hour has a fault, unless it is imported", () => {
  const stack = healthyStack();
  const since = (hours: number) => ({ readySince: Date.parse(hoursAgo(hours)) });
  stack.apps?.diskReports?.push(reportOf("kw1", since(0.5)), reportOf("kw2", since(2)));
  const { text, isFine } = statusOf(stack);
  expect([isFine, text.match(/(?<=k0s-disk-watch of )\w+/g)]).toEqual([false, ["kw2"]]);
  const beforeUpgrade = statusOf({ ...stack, awaitsUpgrade: [] });
  expect(beforeUpgrade.findings).toMatchObject([{ severity: "note", object: "the upgrade" }]);
  for (const member of knownRows(stack.members)) set(member, { isImported: true });
  expect(statusOf(stack).findings).toEqual([]);
});

test("a further harm never improves the verdict, and hides no cause that can be observed", () => {
  const property = fc.property(fc.shuffledSubarray(Object.entries(HARMS)), (harms) => {
    const stack = healthyStack();
    let worst = 0;
    for (const [index, [, harm]] of harms.entries()) {
      harm.add(stack);
      const { findings, isFine, text } = statusOf(stack);
      const verdict = Number(findings.length > 0) + Number(!isFine) + Number(failsDrift(stack));
      expect(verdict).toBeGreaterThanOrEqual(worst);
      worst = verdict;
      const done = new Map(harms.slice(0, index + 1));
      for (const { says, needsNone = [] } of done.values()) {
        if (!needsNone.some((name) => done.has(name))) expect(text.split(says)).toHaveLength(2);
      }
    }
  });
  fc.assert(property);
});

test.each([
  ["a recovery is open", {}, /recover$/],
  [
    "old VMs run",
    { returnedHosts: [{ host: "hv3", what: "", remedy: "pulumi-microvm ssh" }] },
    /ssh$/,
  ],
])("while %s, one command is advised", (_, more, command) => {
  const stack = { ...healthyStack(), ...more };
  for (const name of ["open recovery", "data gone", "backup overdue", "move"])
    HARMS[name]?.add(stack);
  expect(statusOf(stack).text.match(/pulumi-microvm .*/g)).toEqual([
    expect.stringMatching(command),
  ]);
});

test("a VM that its host has held back is one fault, with the cause", () => {
  const stack = { ...healthyStack(), heldBackVms: [{ host: "hv2", vm: "kw2" }] };
  const down = { condition: "drifted", drifted: ["autostart", "running"], running: false };
  set(knownRows(stack.vms)[2], { ...down, address: "198.18.0.32" });
  expect(statusOf(stack).findings).toMatchObject([
    {
      severity: "fault",
      cause: expect.stringMatching(/^kw2 does not run: at the boot of hv2, .* 198\.18\.0\.32/),
    },
  ]);
});

test("a worker without the rule of the pod firewall is a fault", () => {
  const stack = healthyStack();
  set(knownRows(stack.vms)[2], { condition: "drifted", drifted: ["openTaps"] });
  const { findings } = statusOf(stack);
  expect(findings).toMatchObject([{ severity: "fault", object: "kw2" }]);
  expect(JSON.stringify(findings)).toContain("The LAN may reach the pods");
});

test("an old VM that a forgotten host has held back is a note, and its successor is fine", () => {
  const stack = { ...healthyStack(), heldBackVms: [{ host: "hv3", vm: "kw2" }] };
  set(knownRows(stack.hypervisors)[2], { state: "forgotten" });
  expect(statusOf(stack).findings).toMatchObject([
    { severity: "note", cause: expect.stringContaining("hv3 is back, and keeps the old kw2 off") },
  ]);
});

test.each([
  ["forgotten", /^The old kw2 of hv3 has joined the cluster as the Node kw2/],
  ["ok", /^The member kw2 has drifted: labels/],
])("a Node with the zone of another host, which is %s", (state, cause) => {
  const stack = healthyStack();
  set(knownRows(stack.hypervisors)[2], { state });
  set(knownRows(stack.members)[2], { condition: "drifted", drifted: ["labels"], otherZone: "hv3" });
  expect(statusOf(stack).findings[0]).toMatchObject({
    severity: "fault",
    cause: expect.stringMatching(cause),
  });
});

test("a member that the check has missed counts as it is now", () => {
  const stack = healthyStack();
  set(knownRows(stack.members)[2], { hostName: "worker-2" });
  foundByCheck({ kind: "member", member: "worker-2", since: FRIDAY }).add(stack);
  expect(statusOf(stack).findings).toEqual([]);
  killHost(stack, "hv2");
  expect(statusOf(stack).findings).toMatchObject([{ object: "hv2" }]);
});

test("a stopped timer is one finding for the hosts and the store", () => {
  const stack = healthyStack();
  foundByCheck({ kind: "cluster", cause: "too old" }).add(stack);
  expect(statusOf(stack).findings).toMatchObject([{ cause: expect.stringContaining("too old") }]);
  set(stack.clusterBackups, { backups: [backupOf(99)] });
  expect(statusOf(stack).findings).toMatchObject([{ cause: expect.stringContaining("overdue") }]);
});

test.each([
  [1, [], "no recent backup.\nNone was found"],
  [1, [backupOf(90 * 24)], "no recent backup.\nThe newest one is of"],
  [31, [], "is overdue"],
])("an old cluster, %i hours after its backups were set up (%#)", (hours, backups, cause) => {
  const stack = healthyStack();
  set(stack.clusterBackups, { backups });
  set(knownValue(stack.apps?.dailyCheck), { created: hoursAgo(hours) });
  expect(statusOf(stack).findings).toMatchObject([
    { severity: "fault", cause: expect.stringContaining(cause) },
  ]);
});

test("the last line has what was found, and what was not checked", () => {
  const stack = healthyStack();
  for (const name of ["app unready", "Services unread"]) HARMS[name]?.add(stack);
  expect(statusOf(stack).text).toMatch(/\n1 note: web. Not checked: the Services$/);
});

test("a fault that the check has found in a PVC counts only while the bucket is not read", () => {
  const stack = healthyStack();
  foundByCheck({ kind: "overdue", claim: "shop/data" }).add(stack);
  expect(statusOf(stack).findings).toEqual([]);
  set(knownValue(stack.apps?.backups), { faults: undefined });
  expect(statusOf(stack).findings).toMatchObject([{ object: "backups of shop/data" }]);
});

test("uploads that stop are a fault before the next check, and a later one mends a fault", () => {
  const stack = healthyStack();
  const check = knownValue(stack.apps?.dailyCheck);
  for (const hours of [31, -99]) {
    set(check?.upload, { time: hoursAgo(hours) });
    expect(statusOf(stack).findings).toMatchObject([{ object: "backup of the cluster" }]);
  }
  foundByCheck({ kind: "cluster", cause: "too old" }).add(stack);
  set(check?.upload, { time: hoursAgo(1) });
  expect(statusOf(stack).findings).toEqual([]);
});

test.each<[string, object, RegExp]>([
  ["with a bucket", {}, /pvc restore shop\/data$/],
  ["without a bucket", { backups: asRead(undefined) }, /no backup of shop\/data\.\n.* recover$/],
])("lost data %s is one fault", (_, more, remedy) => {
  const stack = healthyStack();
  HARMS["data gone"]?.add(stack);
  foundByJudge({ kind: "overdue", claim: "shop/data" }, /./).add(stack);
  set(stack.apps, more);
  const faults = statusOf(stack).findings.filter(({ severity }) => severity === "fault");
  expect(faults.map((one) => withoutCommandMarks(one.remedy))).toEqual([
    expect.stringMatching(remedy),
  ]);
});

test("up, which has no rows of hosts, says that the backups on one were not read", () => {
  const unread = { hv1: "I/O error", hv2: "in maintenance" };
  const { findings } = statusOf({ clusterBackups: { backups: [], unread } });
  expect(findings).toMatchObject([{ object: "the backups on hv1" }]);
});

describe("with the clock of this machine two days ahead", () => {
  const DAYS = 2 * 24 * 3600;
  function findingsWith(...offsets: number[]) {
    const hosts = offsets.map((clockOffsetSeconds, index) => {
      const clock = { clockOffsetSeconds, isClockRequired: true };
      return { host: `hv${index + 1}`, reason: "", remedy: "", orphans: [], ...clock };
    });
    const others = hosts.map(({ host }) => ({
      ...OK,
      resource: `Hypervisor ${host}`,
      subject: host,
      hypervisor: host,
      condition: "drifted" as const,
      drifted: ["verdicts.clock"],
    }));
    const { clockOffsetMs } = tabulateStack({ hosts, resources: [] });
    const stack = { ...healthyStack(), others, clockOffsetMs };
    return listStackFindings(stack, Date.now() + DAYS * 1000);
  }

  test("that is the only finding", () => {
    const what = `The clock of this machine is ${DAYS} s ahead of that of hv1 and hv2.`;
    expect(findingsWith(-DAYS, 2 - DAYS)).toMatchObject([{ severity: "fault", what }]);
  });

  test("hosts that disagree have their own findings", () => {
    const objects = findingsWith(-DAYS, -100).map(({ object }) => object);
    expect(objects.slice(0, 2)).toEqual(["hv1", "hv2"]);
  });
});

test("the dead host of the only controller names what follows, and the backup that is left", () => {
  const stack = healthyStack();
  killHost(stack, "hv1");
  expect(statusOf(stack).text).toMatch(/kc1, kw1.\n.*needs this host.*\n.*backup .* on hv2 is of/);
  set(stack.clusterBackups, { backups: [] });
  expect(statusOf(stack).text).toMatch(/No other host has a backup[^]*\n1 fault: hv1$/);
});

test.each(["forget", "hostKey"] as const)(
  "after the edit of %s, only the command is left",
  (key) => {
    const stack = { ...healthyStack(), pendingHostEdits: { hv2: key } };
    killHost(stack, "hv2");
    expect(statusOf(stack).findings[0]?.remedy).toMatch(/^The site has [^]* recover/);
  },
);

test.each([
  ["a thin pool with room", 50, 50, 500, true],
  ["a thin pool that fills up", 850, 150, 500, false],
  ["a crowded disk that has room for all images", 480, 20, 2, true],
  ["a crowded disk with full images", 496, 4, 0, false],
  ["a small and empty disk", 0.01, 0.05, 0.06, true],
])("%s", (_, used, free, unwritten, isFine) => {
  expect(statusOf({ disks: [diskWith(used, free, unwritten)] }).isFine).toBe(isFine);
});

test.each([
  ["daily", "of yesterday", [backupOf(29)], 999, []],
  ["daily", "that has missed a day", [backupOf(31)], 1, ["fault"]],
  ["hourly", "of this morning", [backupOf(4)], 999, ["fault"]],
  ["weekly", "of six days", [backupOf(144)], 999, []],
  ["daily", "that a new cluster lacks", [], 1, ["note"]],
  ["daily", "that was never made", [], 999, ["fault"]],
  ["daily", "without a byte", [backupOf(99), backupOf(1, 0)], 999, ["fault"]],
  ["daily", "of the future", [backupOf(99), backupOf(-9999)], 999, ["fault"]],
  [undefined, "of last year", [backupOf(9999)], 9999, []],
] as const)("the schedule %s, and a backup %s", (schedule, _, backups, hours, expected) => {
  const { findings } = statusOf({
    clusterBackups: { backups: [...backups], unread: {} },
    backupDuty: schedule && { schedule, since: Date.parse(hoursAgo(hours)), members: {} },
  });
  expect(findings.map(({ severity }) => severity)).toEqual(expected);
});

test.each([
  [{ state: "drained" }, "kw2", "note"],
  [{ state: "stopped", hostName: "second" }, "second", "note"],
  [{ state: "unknown", condition: "in maintenance" }, "kw2", "note"],
  [{ state: "ready" }, "kw2", "warning"],
  [{ state: "drained" }, "kw1", "warning"],
  [{ state: "drained" }, undefined, "warning"],
])("kw2 is %j, and a workload for the node %s is down: a %s", (member, operatorNode, severity) => {
  const stack = healthyStack();
  set(knownRows(stack.members)[2], member);
  const down = { workload: "osd", namespace: "a", state: "0 of 1", cause: "" };
  knownRows(stack.apps?.unready).push({
    ...down,
    isDown: true,
    ...(operatorNode && { operatorNode }),
  });
  const findings = listStackFindings(stack, Date.now());
  expect(findings.filter(({ topic }) => topic === "app")).toMatchObject([{ severity }]);
  expect(statusOf(stack).isFine).toBe(severity === "note");
});

test("a controller whose API has not answered is named, and not its resource", () => {
  const cluster = { ...OK, resource: "K0sCluster lab", hypervisor: "", condition: "drifted" };
  const stack = { ...healthyStack(), others: [{ ...cluster, drifted: ["unavailable.kc1"] }] };
  expect(listStackFindings(stack, Date.now())).toMatchObject([
    { severity: "fault", object: "kc1", what: "The API of kc1 has not answered." },
  ]);
});
