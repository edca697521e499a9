/** What `status` says of the backups of claims, from the objects of K8up. */
import type { ClaimStatus } from "../../../../clients/apps/claims";
import { observeClaimBackups } from "../../../../clients/k8up/health";
import {
  CLAIM_ACCEPTED,
  CLAIM_DATA_SINCE,
  RESTORING_CLAIM,
} from "../../../../contract/claimBackups";
import { VOLUMES, clusterWith, volume } from "../../clients/apps/objects";
import { hoursAgo, run, schedule, snapshot } from "../../clients/k8up/objects";
import { parseCommandLine } from "../../cli/commandLine";
import { appsWith, statusOf } from "./statusOf";

const CLAIM: ClaimStatus = {
  claim: "shop/data",
  size: "1Gi",
  storage: "local",
  place: "kw1",
  copy: "no",
  lostWith: ["hv1"],
  data: "present",
};
const GONE = { data: "gone", loss: { node: "kw1", cause: "node left" } } as const;
const OLD_CLAIM = { namespace: "shop", name: "data", uid: "deleted" };

const NOT_READY = {
  conditions: [{ type: "Ready", status: "False", message: "cannot add to cron" }],
};

function withPrune(when: string): object {
  const { spec, ...rest } = { spec: {}, ...schedule("shop") };
  return { ...rest, spec: { ...spec, prune: { schedule: when } } };
}

/** A snapshot with its receipt. The present volume has the name `data`. */
function backupOf(name: string, hours: number, sinceHours: number): object[] {
  const date = hoursAgo(hours);
  const since = hoursAgo(sinceHours);
  const receipt = `/receipt?claim=data&volume=${name}&since=${since}&result=complete`;
  const id = String(hours).padEnd(64, "f");
  return [snapshot(hours, { date, id }), snapshot(hours, { date, paths: [receipt] })];
}

interface Case {
  schedules?: object[];
  snapshots?: object[];
  backups?: object[];
  prunes?: object[];
  volumeHours?: number;
  released?: object[];
  /** Of the claim and of its volume. */
  annotations?: object;
  claim?: Partial<ClaimStatus>;
}

async function expectStatus(given: Case, says: RegExp, isFine: boolean): Promise<void> {
  const { annotations, volumeHours = 1000 } = given;
  const metadata = {
    name: given.claim?.claim?.split("/")[1] ?? "data",
    annotations,
    creationTimestamp: hoursAgo(volumeHours),
  };
  const { api, objects } = clusterWith({
    "/apis/k8up.io/v1/schedules": given.schedules ?? [schedule("shop")],
    "/apis/k8up.io/v1/snapshots": given.snapshots ?? [snapshot(3), snapshot(27)],
    "/apis/k8up.io/v1/backups": given.backups ?? [],
    "/apis/k8up.io/v1/prunes": given.prunes ?? [],
    "/api/v1/persistentvolumeclaims": [
      { metadata: { ...metadata, namespace: "shop" }, spec: { volumeName: metadata.name } },
    ],
    [VOLUMES]: [{ metadata, spec: {} }, ...(given.released ?? [])],
  });
  const backups = await observeClaimBackups(objects);
  const apps = appsWith({ claims: [{ ...CLAIM, ...given.claim }], backups });
  const { text, ...status } = statusOf({ apps });
  expect(text).toMatch(says);
  expect(status.isFine).toBe(isFine);
  expect(api.requests).toHaveLength(backups ? 6 : 1);
  expect(text.split("\n").filter((line) => line.length > 80)).toEqual([]);
  for (const [, words = ""] of text.matchAll(/^ {2}pulumi-microvm (.*)/gm)) {
    await parseCommandLine(words.split(" "));
  }
}

test.each<[string, Case, RegExp]>([
  ["a recent backup", {}, /no replica +3h ago\n\n/],
  ["no K8up", { schedules: [] }, /none\nNo backup of these PVCs/],
  ["a new cluster", { snapshots: [], volumeHours: 1 }, /pvc restore shop\/data\n.*\n.*pvc backup/],
  ["a new schedule", { schedules: [schedule("shop", "@daily", 1)], snapshots: [] }, /backup shop/],
  [
    "a weekly schedule",
    { schedules: [schedule("shop", "@weekly-random")], snapshots: [snapshot(100)] },
    /4d ago/,
  ],
  ["a success after a failure", { backups: [run(3, "Succeeded"), run(5, "Failed")] }, /3h ago/],
  ["an excluded claim", { snapshots: [], annotations: { "k8up.io/backup": "false" } }, /excluded/],
  [
    "an accepted volume",
    { volumeHours: 5, annotations: { [CLAIM_DATA_SINCE]: hoursAgo(5) } },
    /3h ago/,
  ],
])("no finding: %s", (_, given, says) => expectStatus(given, says, true));

test.each<[string, Case, RegExp]>([
  [
    "lost data",
    { claim: GONE },
    /is out of reach:\n.*\n.*may have the data.\n.*\n.*\n.* pvc restore shop\/data/,
  ],
  ["lost data with unlisted backups", { PVC: GONE, snapshots: [] }, /pvc restore/],
  [
    "lost data without a backup",
    { claim: GONE, schedules: [] },
    /no backup of shop\/data\.\n.* recover/,
  ],
  [
    "a month under a schedule of two days",
    { schedules: [schedule("shop", "0 3 */2 * *")], snapshots: [snapshot(720)] },
    /is overdue/,
  ],
  ["a schedule without a run", { schedules: [schedule("shop", "0 3 30 2 *")] }, /never makes/],
  ["a schedule for Sunday as 7", { schedules: [schedule("shop", "0 3 * * 7")] }, /never makes/],
  [
    "a prune that K8up refuses",
    { schedules: [withPrune("0 3 * * SAT-SUN")] },
    /its prune never runs/,
  ],
  [
    "a schedule that is not ready",
    { schedules: [{ ...schedule("shop"), status: NOT_READY }] },
    /cannot add to cron/,
  ],
  ["a new cluster, days later", { snapshots: [] }, /overdue.\n.*\n.*restore[^]*pvc backup/],
  ["a backup of the future", { snapshots: [snapshot(31), snapshot(-999)] }, /is overdue/],
  [
    "an annotation that K8up cannot parse",
    { annotations: { "k8up.io/backup": "yes" } },
    /shop\/data gets no backups[^]*"yes"[^]*"true"/,
  ],
  [
    "an old backup, and a fresh one of a declined second writer",
    {
      volumeHours: 100,
      snapshots: [...backupOf("data", 60, 100), ...backupOf("pvc-old", 3, 900)],
      annotations: { [CLAIM_DATA_SINCE]: hoursAgo(100), [CLAIM_ACCEPTED]: hoursAgo(2) },
    },
    /no replica +2d ago\n[^]*\nfault The backup of shop\/data is overdue/,
  ],
  [
    "a later line",
    { snapshots: [...backupOf("data", 60, 1001), ...backupOf("pvc-new", 3, 50)] },
    /^(?![^]*overdue)[^]*\(earlier\): last .*\n.*\(later\): last [^]*snapshot 3f{7}\n[^]*accept/,
  ],
  [
    "an earlier line",
    {
      volumeHours: 100,
      snapshots: [...backupOf("data", 5, 101), ...backupOf("pvc-old", 3, 900)],
      annotations: { [CLAIM_DATA_SINCE]: hoursAgo(100) },
    },
    /\(later\): last .*\n.*\(earlier\): last [^]*accept shop\/data\n.*\n.*--snapshot 3f{7}\n/,
  ],
  ["an old backup", { snapshots: [snapshot(31)] }, /shop\/data is overdue/],
  [
    "only backups of other claims and repositories",
    {
      snapshots: [
        snapshot(1, {}, "blog"),
        snapshot(1, { paths: ["/data/data2"] }),
        snapshot(1, { repository: "s3:former" }),
      ],
    },
    /none\n[^]*delete snapshots[^]*is overdue/,
  ],
  ["a failure", { backups: [run(1), run(2, "Failed"), run(3, "Succeeded")] }, /shop has failed/],
  [
    "a backup that hangs",
    { snapshots: [snapshot(50)], backups: [run(26)] },
    /overdue.\n.*has not ended[^]*delete backups.k8up.io run26/,
  ],
  [
    "a name that a volume of the schedule has",
    { claim: { claim: "shop/certs" } },
    /another volume of that name/,
  ],
  ["a name with a dot", { claim: { claim: "shop/a.b" } }, /a name without a dot/],
  ["a failed pruning", { prunes: [run(2, "Failed")] }, /pruning .* has failed/],
  ["a backup of an empty volume", { volumeHours: 5 }, /UTC\n.*prunes them:\n.*restore/],
  [
    "a deleted claim whose volume is retained",
    { volumeHours: 5, released: [volume("data", { claimRef: OLD_CLAIM }, "Released")] },
    /Try it first:\n.* reattach shop\/data\n.*prunes them/,
  ],
  ["an interrupted restore", { annotations: { [RESTORING_CLAIM]: "shop/data" } }, /has not ended/],
])("a finding: %s", (_, given, says) => expectStatus(given, says, false));

test("a lost volume names the claims that K8up cannot mount with it", () => {
  const scheduled = { state: "scheduled" } as const;
  const none = {
    failed: [],
    failedPrunes: [],
    restoring: [],
    withFormerSnapshots: [],
    outdated: [],
    unfinished: [],
  };
  const backups = { ...none, causes: {}, claims: { "shop/data": scheduled, "shop/db": scheduled } };
  const findings = (place: string) =>
    statusOf({
      apps: appsWith({
        backups,
        claims: [
          { ...CLAIM, ...GONE },
          { ...CLAIM, claim: "shop/db", place },
        ],
      }),
    }).warnings;
  expect(findings("kw1").join()).toMatch(/shop\/data: .*\n.*cannot back up shop\/db/);
  expect(findings("kw2").join()).not.toContain("shop/db");
});
