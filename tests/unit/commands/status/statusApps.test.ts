/** What `status` says of apps, claims and backups. */
import { asRead } from "../../../../src/base/reading";
import { withObservedBackups } from "../../../../src/commands/stack/hostLoss/losses";
import type { HostLoss } from "../../../../src/commands/stack/hostLoss/losses";
import type {
  ObservedStack,
  VmStatus,
} from "../../../../src/commands/status/findings/observedStack";
import type { PvcStatus } from "../../../../src/pvcs/clients/location";
import { appsWith, failedRead, statusOf } from "./statusOf";
import type { AppValues } from "./statusOf";

const LOCAL: PvcStatus = {
  claim: "gitea/gitea-shared-storage",
  size: "10Gi",
  storage: "local",
  place: "kw1",
  copy: "no",
  lostWith: ["hv1"],
  data: "present",
};
const GONE: PvcStatus = {
  ...LOCAL,
  data: "gone",
  loss: { node: "kw1", cause: "directory missing" },
};
const ON_CEPH: PvcStatus = {
  ...LOCAL,
  claim: "shop/data",
  storage: "ceph",
  place: "ceph-blockpool",
  copy: "yes",
  lostWith: [],
  data: "unknown",
};

const loss = (hypervisor: string): HostLoss => ({
  hypervisor,
  quorum: "kept",
  endpoint: "kept",
  gitea: "lost",
  backup: "none",
  cephZones: { remaining: 2, all: 3 },
  workerMemoryMiB: { remaining: 1, all: 3 },
  services: { addresses: "kept", names: [] },
});

type Apps = AppValues & { unread?: string };

function textOf({ unread, ...values }: Apps, more: Partial<ObservedStack> = {}): string {
  const apps = appsWith(values);
  if (unread !== undefined) apps.pvcs = failedRead("the PVCs", unread);
  return statusOf({ apps, ...more }, 80).text;
}

test("claims and losses are tables at 80 columns", () => {
  expect(textOf({ pvcs: [LOCAL, ON_CEPH] }, { losses: [loss("hv1")] }).split("\n")).toEqual([
    "PVCs:",
    "PVC                         SIZE  DATA                 SECOND HOST    BACKUP",
    "gitea/gitea-shared-storage  10Gi  kw1 on hv1           no replica     none",
    "shop/data                   10Gi  pool ceph-blockpool  has a replica  none",
    "",
    "What would happen if a hypervisor failed:",
    "IF DOWN  QUORUM  API   GITEA  BACKUP     CEPH ZONES   WORKER MEMORY  SERVICES",
    "hv1      kept    kept  lost   none made  2 of 3 left  33% left       kept",
    "",
    "hv1 has the only copy of 1 PVC: gitea/gitea-shared-storage",
    "",
    "note Nothing backs up the data of gitea/gitea-shared-storage, shop/data.",
    expect.stringContaining("backup setup"),
    expect.stringContaining("annotation"),
    "",
    "Nothing is down. Without a backup: 2 PVCs",
  ]);
});

describe("a PVC without a backup", () => {
  const statusWith = (values: AppValues, more: Partial<ObservedStack> = {}) =>
    statusOf({
      apps: appsWith({ pvcs: [LOCAL, ON_CEPH], ...values }),
      giteaClaim: LOCAL.claim,
      ...more,
    });
  const inBucket = (backup: object): AppValues => ({
    backups: {
      claims: { "shop/data": { state: "scheduled", ...backup } },
      faults: [],
    },
  });

  test.each([{}, inBucket({})])("is in the last line, and the exit code stays: %j", (values) => {
    const { text, isFine } = statusWith(values);
    expect(text).toMatch(/\nNothing is down. Without a backup: shop\/data$/);
    expect(isFine).toBe(true);
  });

  test("stays in the last line beside a fault", () => {
    expect(statusWith({}, { isInRecovery: true }).text).toMatch(
      /\n1 fault: .*\. Without a backup: shop\/data$/,
    );
  });

  test.each([
    { excludedPvcs: ["shop/data"] },
    inBucket({ state: "excluded" }),
    inBucket({ newest: new Date().toISOString() }),
  ])("is no longer named with an exclusion or a backup: %j", (values) => {
    expect(statusWith(values).text).toMatch(/ (excluded|0m ago)\n[^]*Nothing is down or at risk.$/);
  });
});

test("a cluster without a key for its backups is at risk", () => {
  const backupDuty = { schedule: "daily", hasKey: false, since: 0, members: {} } as const;
  const { text, isFine } = statusOf({ backupDuty });
  expect(text).toMatch(/gets no backups[^]*ssh.operatorKeys[^]*1 warning: backup of the cluster$/);
  expect(isFine).toBe(false);
});

test.each([
  ["isLockedAway", /Nobody may be able to open[^]*age-keygen \| .*--secret ageKey/, false],
  ["lacksMonitor", /nobody is told[^]*BACKUP_PING_URL/, true],
])("backups with %s are a finding", (lack, says, isFine) => {
  const backupDuty = { schedule: "daily", hasKey: true, since: 0, members: {} } as const;
  expect(statusOf({ backupDuty: { ...backupDuty, [lack]: true } })).toMatchObject({
    text: expect.stringMatching(says),
    isFine,
  });
});

test("all is not well with a failing app, or with apps that were not read", () => {
  const app = { workload: "Deployment a/b", namespace: "a", state: "1 of 2", cause: "no node" };
  expect(textOf({ unready: [app] })).toMatch(
    /^note Deployment a\/b: 1 of 2\n {2}no node\n\nNo faults, but 1 note: Deployment a\/b$/,
  );
  expect(textOf({ unread: "no route" })).toMatch(/^fault Not read: the PVCs\n +no route/);
});

test("nothing is called left over while the stack differs from its site file", () => {
  const orphans = [{ host: "hv1", kind: "VM", name: "added", text: "a running VM" }];
  const text = textOf(
    {},
    { orphans, unfinished: [asRead([{ object: "site", what: "It differs.", remedy: "" }])] },
  );
  expect(text).toContain("the next up may take them over");
  expect(text).not.toContain("purge");
  expect(textOf({}, { orphans, withoutSiteFile: true })).toMatch(/First take over .* up\n.*purge/);
});

test.each<[string, Apps, boolean]>([
  ["claims elsewhere", { pvcs: [ON_CEPH, { ...LOCAL, place: "kw2" }] }, true],
  ["a claim of that VM", { pvcs: [LOCAL] }, false],
  ["a claim of a former worker", { pvcs: [{ ...LOCAL, storage: "stranded", place: "" }] }, false],
  ["a pool that lacks copies", { pvcs: [{ ...ON_CEPH, copy: "degraded" }] }, false],
  ["a claim whose data is gone", { pvcs: [{ ...GONE, place: "kw2" }] }, false],
  ["claims that were not read", { unread: "no route" }, false],
])("a retained volume and %s", (_, apps, advisesPurge) => {
  const orphans = [{ host: "hv1", kind: "volume", name: "kw1.var", text: "a retained volume" }];
  const text = textOf(apps, { orphans });
  expect(text.includes("purge")).toBe(advisesPurge);
  expect(text.includes("Keep them")).toBe(!advisesPurge);
});

test.each<[string, PvcStatus["data"], boolean]>([
  ["hv2", "present", true],
  ["hv2", "unknown", false],
  ["hv2", "gone", false],
  ["hv1", "present", false],
])("an image on hv1 of a VM on %s, where the data is %s", (hypervisor, data, advisesPurge) => {
  const orphans = [{ host: "hv1", kind: "volume", name: "kw1.var", text: "a retained volume" }];
  const vm: VmStatus = {
    name: "kw1",
    hypervisor,
    address: "",
    vcpu: 1,
    memoryMiB: 1,
    diskMiB: 1,
    running: true,
    stale: false,
    condition: "ok",
    drifted: [],
    reason: "",
  };
  const pvcs = [{ ...LOCAL, data, lostWith: [hypervisor] }];
  const text = textOf({ pvcs }, { orphans, vms: asRead([vm]) });
  expect(text.includes("purge")).toBe(advisesPurge);
  expect(text).not.toContain("--erase");
});

test.each([
  [GONE.claim, true],
  ["git/gitea-shared-storage", false],
  [undefined, false],
])("if our Gitea has the PVC %s, up refills the lost one: %s", (giteaClaim, isRefilled) => {
  const text = textOf({ pvcs: [GONE] }, { giteaClaim });
  expect(text.includes("To bring Gitea back")).toBe(isRefilled);
  expect(text.includes("knows of no backup")).toBe(!isRefilled);
});

test("a claim whose data is gone is named, and no host has its only copy", () => {
  const text = textOf({ pvcs: [GONE, ON_CEPH] });
  expect(text).toMatch(/^gitea\/gitea-shared-storage +10Gi +gone /m);
  expect(text).toContain("is gone:\n  gitea/gitea-shared-storage: its directory is missing on kw1");
  expect(text).not.toMatch(/only copy|Nothing is down or at risk|.{81}/);
});

test.each([
  [[], [], ["none", "none"]],
  [[], ["hv2"], ["unknown", "unknown"]],
  [[["hv1"]], ["hv2"], ["lost", "kept"]],
  [[["hv1"]], [], ["lost", "kept"]],
  [[["hv1", "hv2"], ["hv1"]], [], ["older", "kept"]],
  [[["hv1"], ["hv1", "hv2"]], [], ["kept", "kept"]],
])("backups on %j, with %j unread, are %j", (places, silent, expected) => {
  const backups = places.map((hosts, index) => ({ name: String(index), bytes: 1, hosts }));
  const unread = Object.fromEntries(silent.map((host) => [host, "unreachable"]));
  const promised = ["hv1", "hv2"].map((host) => ({ ...loss(host), backup: "copies" as const }));
  const found = withObservedBackups(promised, { backups, unread });
  expect(found.map(({ backup }) => backup)).toEqual(expected);
});

test.each([
  ["ping", undefined, 3, "kept"],
  ["store", undefined, 3, "lost"],
  ["store", undefined, 1, "kept"],
  ["cluster", undefined, 3, "lost"],
  ["broken", undefined, 3, "lost"],
  ["damaged", "cluster", 1, "lost"],
  ["wiped", undefined, 3, "lost"],
  ["damaged", "claims", 3, "kept"],
] as const)(
  "with %s (%s) on day %i, the upload of day 2 is %s",
  (kind, repository, day, backup) => {
    const seen = { backups: [{ name: "1", bytes: 1, hosts: ["hv1"] }], unread: {} };
    const check = {
      upload: { name: "1", time: "2027-01-02", fault: "" },
      result: { time: `2027-01-0${day}`, isUrlCalled: false, faults: [{ kind, repository }] },
    };
    expect(withObservedBackups([loss("hv1")], seen, check)).toMatchObject([{ backup }]);
  },
);
