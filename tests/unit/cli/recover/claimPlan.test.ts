/** What `recover` plans for a claim. */
import { planClaimsForRecovery } from "../../../../cli/recover/claimPlan";
import type { ClaimFacts } from "../../../../cli/recover/claimPlan";
import type { BackupReceipt, ClaimSnapshot } from "../../../../clients/k8up/receipts";

const claim = "shop/db";
const dayOf = (day: number) => Date.UTC(2027, 0, day);
const backup = (day: number, volume: string, more: Partial<BackupReceipt> = {}): ClaimSnapshot => ({
  id: `day-${day}`,
  time: new Date(dayOf(day)).toISOString(),
  receipt: { claim: "db", result: "complete", volume, ...more },
});
const backups = (...all: ClaimSnapshot[]) => ({ snapshots: new Map([[claim, all]]) });
const volume = (data: "present" | "gone" | "unknown") => ({
  volumes: [{ name: "pvc-a", claim, data, node: "kw1" }],
});
const ON_DISK = { directories: [{ volume: "pvc-a", node: "kw1", path: "/var/pvc-a" }] };
const withoutReceipt = (day: number, files: number) => ({
  ...backup(day, ""),
  receipt: undefined,
  content: { files, bytes: files },
});

const ABANDONED = {
  abandoned: [{ claim, action: "restore" as const, snapshot: "day-2", time: "" }],
};
const UNNAMED = { volumes: [], ...backups(withoutReceipt(2, 5)) };

const plan = (facts: Partial<ClaimFacts>) =>
  planClaimsForRecovery({
    ...volume("gone"),
    ...backups(backup(1, "pvc-a"), backup(2, "pvc-a")),
    knownUntil: dayOf(1),
    stated: [],
    opened: [],
    unopened: [],
    directories: [],
    begun: [],
    abandoned: [],
    hasSurvivingWorker: false,
    ...facts,
  });

test.each<[string, Partial<ClaimFacts>, object]>([
  ["is lost", {}, { action: "restore", snapshot: "day-2", lostVolume: "pvc-a" }],
  ["has survived", volume("present"), { action: "keep", node: "kw1" }],
  [
    "an abandoned recovery has left empty",
    { ...ABANDONED, ...volume("present") },
    { action: "undecided" },
  ],
  [
    "an abandoned recovery has filled",
    { ...ABANDONED, volumes: [{ name: "pvc-b", claim, data: "present", isFilled: true }] },
    { action: "keep" },
  ],
  [
    "a worker may have, under an unknown name",
    { ...UNNAMED, hasSurvivingWorker: true },
    { action: "undecided" },
  ],
  ["no worker can have", UNNAMED, { action: "restore" }],
  ["was not read", volume("unknown"), { action: "unchecked" }],
  [
    "is lost again",
    { begun: [{ claim, action: "empty", isSearched: true, lostVolume: "pvc-0" }] },
    { snapshot: "day-2" },
  ],
  [
    "was made anew long ago",
    backups(backup(1, "pvc-0"), backup(2, "pvc-a")),
    { action: "undecided" },
  ],
  [
    "has changed its volume since the cluster's backup",
    { volumes: [{ name: "pvc-0", claim, data: "present" }], ...ON_DISK },
    { action: "adopt", volume: "pvc-a" },
  ],
  ["has no backup", { snapshots: new Map() }, { action: "empty" }],
  ["has unread backups", { snapshots: new Map(), unopened: ["shop"] }, { action: "undecided" }],
  [
    "has only a partial backup",
    backups(backup(1, "pvc-a", { result: "incomplete" })),
    { action: "undecided" },
  ],
  [
    "has backups of an empty successor",
    backups(backup(1, "pvc-a"), backup(2, "pvc-b")),
    { snapshot: "day-1" },
  ],
  [
    "was restored before",
    backups(backup(1, "pvc-a"), backup(2, "pvc-b", { accepted: true })),
    { snapshot: "day-2" },
  ],
  [
    "has an empty backup of 0.10.0",
    backups(withoutReceipt(1, 3), withoutReceipt(2, 0)),
    { snapshot: "day-1" },
  ],
  ["is newer than the cluster's backup, and lost", { volumes: [] }, { action: "restore" }],
  [
    "is newer than the cluster's backup, and on a disk",
    { volumes: [], ...ON_DISK },
    { action: "adopt" },
  ],
  [
    "has got an empty volume in an interrupted run",
    { ...volume("present"), begun: [{ claim, action: "restore", snapshot: "first", time: "" }] },
    { snapshot: "first" },
  ],
])("a claim that %s", (_, facts, expected) => {
  expect(plan(facts)).toMatchObject([expected]);
});

test("a claim that was deleted before the cluster's backup stays deleted", () => {
  expect(plan({ volumes: [], knownUntil: dayOf(3) })).toEqual([]);
});
