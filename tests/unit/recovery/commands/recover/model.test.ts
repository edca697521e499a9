/**
 * Random histories of a site against the decisions of `recover`. The rules are in
 * the files of model/ whose names say so. MODEL_HISTORIES sets their number.
 */
import type { PvcSnapshot } from "../../../../../src/backups/rules/receipts";
import type { JudgedVm } from "../../../../../src/recovery/observation/namesakes/verdict";
import type { PlannedPvc } from "../../../../../src/recovery/commands/recover/pvcFacts";
import { planPvcsForRecovery } from "../../../../../src/recovery/commands/recover/pvcPlan";
import { leaveOutAbandonedVms } from "../../../../../src/recovery/commands/recover/losses";
import { listPlannedData } from "../../../../../src/recovery/commands/recover/plannedData";
import { SOAK } from "../../../../selection";
import { DROPS_SOURCE, MIXES_RUNS, RUNS_EMPTY } from "./model/appRules";
import { LEAVES_BACKUP, LEAVES_DIRECTORY, TAKES_REHEARSAL } from "./model/pvcRule";
import { TRUSTS_CLOCKS } from "./model/clockRule";
import { History } from "./model/history";
import { newCounts } from "./model/recovery";
import type { Decisions, Report } from "./model/recovery";
import { SETS_SURVIVOR_ASIDE, TAKES_ABANDONED_VM } from "./model/siteRules";

const FIRST_SEED = Number(process.env["MODEL_SEED"] ?? 0) * 1_000_000;
const HISTORIES = Number(process.env["MODEL_HISTORIES"] ?? (SOAK ? 20_000 : 1000));
const REAL: Decisions = {
  survey: leaveOutAbandonedVms,
  planClaims: planPvcsForRecovery,
  planData: listPlannedData,
};

function play(seed: number, decisions: Decisions, counts = newCounts()) {
  const report: Report = { log: [], faults: [], counts };
  new History(seed, decisions, report).play();
  return report;
}

test("each recovery continues the real line, and rarely leaves a choice to the owner", () => {
  const counts = newCounts();
  for (let index = 0; index < HISTORIES; index++) {
    const { faults, log } = play(FIRST_SEED + index, REAL, counts);
    if (faults.length > 0) throw new Error([`history ${index}`, ...log, ...faults].join("\n"));
  }
  expect(counts.setAside).toBeGreaterThan(counts.recoveries / 10);
  expect(counts.asked).toBeLessThan(counts.recoveries / 7);
  expect(counts.misled).toBeLessThan(counts.recoveries / 100);
  expect(counts.owed).toBeGreaterThan(counts.recoveries / 20);
  expect(counts.pairs).toBeGreaterThan(counts.recoveries / 20);
  expect(counts.rehearsals).toBeGreaterThan(counts.recoveries / 100);
  expect(counts.named).toBeLessThan(counts.given / 3);
}, 36_000_000);

// Rare ones: backups of abandoned controllers, marks of earlier releases, a second loss during a
// recovery, a rehearsal beside an empty volume, choices of a cluster without backups, and an owed
// directory that is lost while another worker is stopped.
test.each([
  3029, 4605, 9410, 10838, 15158, 15808, 16597, 24812, 27538, 43415, 43940, 56925, 4008797, 5000074,
  5000211, 5001380, 7032633, 7047805, 9000657, 506885005451, 506885016044,
])("history %i has no fault", (seed) => {
  expect(play(seed, REAL).faults).toEqual([]);
});

/** Each mutation still names the data that it leaves, so only the strict rule can find it. */
const takesNewestSnapshot: Decisions["planClaims"] = (facts) =>
  planPvcsForRecovery(facts).map((one) => {
    const all = (facts.snapshots.get(one.pvc) ?? []).toSorted((a, b) =>
      a.time.localeCompare(b.time),
    );
    const newest = all.findLast(({ receipt }) => receipt?.result === "complete");
    if (one.action !== "restore" || !newest || newest.time <= one.snapshot.time) return one;
    return { ...one, snapshot: newest, other: { ...one.other, snapshots: [...all] } };
  });

/** Of two namesakes, the one with the later files wins, by the clocks of their hosts. */
const comparesTimes: Decisions["survey"] = (reading, choices) => {
  const survey = leaveOutAbandonedVms(reading, choices);
  const all: (JudgedVm & { born?: number })[] = survey.judged;
  const isOlder = (vm: (typeof all)[number]) =>
    all.some(({ name, born }) => name === vm.name && (born ?? 0) > (vm.born ?? 0));
  return {
    ...survey,
    judged: all.map((vm) => (isOlder(vm) ? { ...vm, verdict: "abandoned" } : vm)),
  };
};

const ordersByTime: Decisions["planClaims"] = (facts) => {
  const byTime = (one: PvcSnapshot): PvcSnapshot => ({
    ...one,
    receipt: one.receipt && { ...one.receipt, generation: Date.parse(one.receipt.since ?? "") },
  });
  const snapshots = [...facts.snapshots].map(([pvc, all]) => [pvc, all.map(byTime)] as const);
  return planPvcsForRecovery({ ...facts, snapshots: new Map(snapshots) });
};

const neverAdopts: Decisions["planClaims"] = (facts) =>
  planPvcsForRecovery(facts).map((one): PlannedPvc => {
    if (one.action !== "adopt") return one;
    const directories = [...one.other.directories, { ...one, vm: one.node, isOwn: true }];
    const other = { ...one.other, directories };
    return { pvc: one.pvc, action: "undecided", doubt: "maybe a copy", other };
  });

const holdsOnlyDecided: Decisions["planData"] = (claims, facts) =>
  listPlannedData(claims, facts).filter(({ source }) => source.kind !== "undecided");

const forgetsRecords: Decisions["planClaims"] = (facts) =>
  planPvcsForRecovery({ ...facts, owed: [] });

test.each<[string, Partial<Decisions>, string]>([
  [
    "takes each VM of the right name for a survivor",
    { survey: (reading, choices) => ({ ...reading, judged: [], choices }) },
    TAKES_ABANDONED_VM,
  ],
  ["compares the times of files", { survey: comparesTimes }, SETS_SURVIVOR_ASIDE],
  ["restores the newest snapshot of any line", { planClaims: takesNewestSnapshot }, LEAVES_BACKUP],
  ["takes the newer backups of a rehearsal", { planClaims: takesNewestSnapshot }, TAKES_REHEARSAL],
  ["orders volumes by their times", { planClaims: ordersByTime }, TRUSTS_CLOCKS],
  ["never adopts a surviving directory", { planClaims: neverAdopts }, LEAVES_DIRECTORY],
  ["restores the newest snapshot of each claim", { planClaims: takesNewestSnapshot }, MIXES_RUNS],
  ["lets an undecided claim start", { planData: holdsOnlyDecided }, RUNS_EMPTY],
  ["ignores what a claim is owed", { planClaims: forgetsRecords }, DROPS_SOURCE],
])("the model finds a decision that %s", (_, mutation, fault) => {
  const seeds = Array.from({ length: 1000 }, (_, seed) => seed);
  const isFound = (seed: number) => play(seed, { ...REAL, ...mutation }).faults.includes(fault);
  expect(seeds.some(isFound)).toBe(true);
});
