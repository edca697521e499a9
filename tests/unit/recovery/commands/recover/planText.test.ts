/** Whole plans of `recover`, as the user reads them. */
import type { PvcSnapshot } from "../../../../../src/backups/rules/receipts";
import { withoutCommandMarks } from "../../../../../src/contract/commands";
import type { PvcFacts } from "../../../../../src/recovery/commands/recover/pvcFacts";
import { planPvcsForRecovery } from "../../../../../src/recovery/commands/recover/pvcPlan";
import { listReleases } from "../../../../../src/recovery/commands/recover/observePvcs";
import { formatRecoveryPlan } from "../../../../../src/recovery/commands/recover/planText";
import { wrapForTerminal } from "../../../../../src/commands/terminal/wrap";

const dayOf = (day: number) => Date.UTC(2027, 0, day);
const timeOf = (day: number) => new Date(dayOf(day)).toISOString();
/** The PVC has got pvc-N on the day N. */
const backup = (day: number, of: number, accepted = false): PvcSnapshot => ({
  id: `day-${day}`,
  time: timeOf(day),
  receipt: {
    claim: "data",
    result: "complete",
    volume: `pvc-${of}`,
    since: timeOf(of),
    generation: of,
    serial: day,
    accepted,
  },
});
const bound = (pvc: string, data: "present" | "gone", day = 1) => ({
  name: `pvc-${day}`,
  pvc,
  data,
  node: "kw1",
  since: dayOf(day),
  generation: day > 1 ? day : 0,
  isChosen: day > 1,
});
const directory = (volume: string, pod?: string) => ({
  volume,
  path: `/var/${volume}`,
  vm: "kw1",
  node: "kw1",
  isEmpty: false,
  sizeKiB: 8,
  lastWrite: timeOf(9),
  ...(pod && { pod }),
});
const backups = (...all: PvcSnapshot[]) => new Map([["shop/data", all]]);

function planWith(changes: Partial<PvcFacts>, isCephLost = false) {
  const facts: PvcFacts = {
    cluster: { state: "from backup", made: dayOf(2) },
    volumes: [bound("shop/data", "gone")],
    snapshots: backups(backup(2, 1)),
    stated: [],
    isBucketUnread: false,
    directories: [],
    unreadVms: [],
    owed: [],
    workers: [],
    isLocal: () => true,
    recovery: undefined,
    ...changes,
  };
  return formatRecoveryPlan({
    survey: { forgotten: [], hosts: [], members: [{}], recorded: {}, judged: [], choices: {} },
    losses: { newVms: [], unreplaced: [], reinstalled: [], isClusterLost: true },
    backup: { verified: { made: new Date(dayOf(2)) }, place: "on hv1" },
    pvcs: planPvcsForRecovery(facts),
    facts,
    isCephLost,
    remarks: [],
  });
}

/** The lines after those of the cluster. */
const claimLines = (changes: Partial<PvcFacts>, isCephLost = false) =>
  withoutCommandMarks(planWith(changes, isCephLost)).split(
    /later changes are lost|\nIf you go on/,
  )[1];

const waits = (claim: string) =>
  `The pods of ${claim} wait until you choose. ` +
  `To let it start empty: pulumi-microvm pvc accept ${claim}`;

const RESTORED_TWICE = [backup(2, 1), backup(4, 3, true), backup(6, 5, true)];
const YOUNG_APPS = {
  stated: ["db/data-pg-0", "db/data-pg-1"],
  releases: [{ namespace: "wiki", name: "docs" }],
  directories: [
    directory("pvc-a", "db/pg-0"),
    directory("pvc-b", "db/pg-1"),
    directory("pvc-c", "wiki/docs-8c94dd49d-pbd27"),
  ],
};

test.each([1, 3, 5])("backups from before a restore are not offered: volume %i", (day) => {
  const volumes = [bound("shop/data", "gone", day)];
  expect(claimLines({ volumes, snapshots: backups(...RESTORED_TWICE) })).toBe(`
  shop/data    from the backup of 2027-01-06 00:00 UTC`);
});

test("the backups of second writers take one line", () => {
  const snapshots = backups(...RESTORED_TWICE, backup(7, 1), backup(8, 3, true));
  const cluster = { state: "running" } as const;
  expect(claimLines({ cluster, volumes: [bound("shop/data", "gone", 5)], snapshots })).toBe(`
  shop/data    from the backup of 2027-01-06 00:00 UTC
After the recovery, you can choose other data:
  shop/data has other backups up to 2027-01-08 00:00 UTC: pulumi-microvm pvc list shop/data`);
});

test("each PVC of a StatefulSet and a HelmRelease that no backup knows has a row", () => {
  expect(claimLines(YOUNG_APPS)).toBe(`
  db/data-pg-0        is not restored: a directory without a volume may have its data
  db/data-pg-1        is not restored: a directory without a volume may have its data
  shop/data           from the backup of 2027-01-02 00:00 UTC
  a PVC of wiki/docs  starts empty; the data of the pod docs-8c94dd49d-pbd27 stays on kw1
These directories may have an app's newest data. They stay, to be reattached afterwards:
  kw1: /var/pvc-a, 8KiB, last write 2027-01-09 00:00 UTC, used by the pod db/pg-0
    To see the files: pulumi-microvm ssh kw1 ls -l /var/pvc-a
    If they belong to db/data-pg-0: pulumi-microvm reattach pvc-a --pvc db/data-pg-0
  kw1: /var/pvc-b, 8KiB, last write 2027-01-09 00:00 UTC, used by the pod db/pg-1
    To see the files: pulumi-microvm ssh kw1 ls -l /var/pvc-b
    If they belong to db/data-pg-1: pulumi-microvm reattach pvc-b --pvc db/data-pg-1
  kw1: /var/pvc-c, 8KiB, last write 2027-01-09 00:00 UTC, used by the pod wiki/docs-8c94dd49d-pbd27
    To see the files: pulumi-microvm ssh kw1 ls -l /var/pvc-c
    When their PVC exists, the recovery ends with the command to reattach them.
${waits("db/data-pg-0")}
${waits("db/data-pg-1")}`);
});

test("a release has its row beside another young PVC of its namespace", () => {
  const text = claimLines({ ...YOUNG_APPS, stated: ["wiki/uploads"] });
  expect(text).toMatch(/^ {2}wiki\/uploads +is not restored/m);
  expect(text).toMatch(/^ {2}a PVC of wiki\/docs +starts empty/m);
});

test("a directory without a pod has a row too", () => {
  expect(claimLines({ directories: [directory("pvc-a")] })).toContain(
    "an unknown PVC  does not get its data on kw1",
  );
});

test("the former directory of our Gitea gets no row and no promise", () => {
  const directories = [directory("pvc-a", "git/gitea-8c94dd49d-pbd27")];
  expect(claimLines({ directories, giteaDirectory: "pvc-a" })).toBe(claimLines({}));
});

test("a narrow terminal gets each command in one piece", () => {
  const plan = planWith(YOUNG_APPS);
  const commands = (text: string) => text.match(/pulumi-microvm .*/g);
  expect(commands(wrapForTerminal(plan, 40))).toEqual(commands(withoutCommandMarks(plan)));
});

test("a PVC that seems deleted has its own command", () => {
  expect(claimLines({ volumes: [] })).toBe(`
  shop/data    seems deleted; its backups stay
After the recovery, you can choose other data:
  shop/data, if an app still has it: pulumi-microvm pvc restore shop/data`);
});

test("a new cluster is offered for Ceph with its cost", () => {
  expect(claimLines({}, true)).toMatch(
    /Ceph has lost all.*\n.*empty disks.*\n.*what is in Git.*Secrets.*\nFor a new.*--new-cluster$/,
  );
  // The question follows.
  expect(planWith({}, true)).toMatch(/\nIf you go on, .*the cluster comes from its backup\.$/);
});

test("a release is known by the name and the namespace that its pods get", async () => {
  const release = (name: string, spec: object) => ({
    apiVersion: "helm.toolkit.fluxcd.io/v2",
    kind: "HelmRelease",
    namespace: "flux-system",
    name,
    read: () => Promise.resolve({ object: { spec } }),
  });
  const objects = [
    release("a", {}),
    release("b", { targetNamespace: "wiki", releaseName: "docs" }),
    release("c", { targetNamespace: "shop", values: { fullnameOverride: "db" } }),
  ];
  expect(await listReleases(objects)).toEqual([
    { namespace: "flux-system", name: "a" },
    { namespace: "wiki", name: "docs" },
    { namespace: "shop", name: "shop-c" },
    { namespace: "shop", name: "c" },
    { namespace: "shop", name: "db" },
  ]);
});
