/**
 * Gives the lost PVCs of a namespace the backups of one run, so that their app comes back whole.
 * Pure.
 *
 *     Monday    db complete   uploads complete      <- both get this run,
 *     Tuesday   db complete   uploads incomplete    <- and the plan names the newer backup of db
 */
import { DAY_MS } from "../../../base/wait";
import { isSnapshotIncomplete } from "../../../backups/rules/receipts";
import type { PvcSnapshot } from "../../../backups/rules/receipts";
import type { BackedUpPvc } from "../../../backups/rules/renames";
import {
  describeRunMoments,
  formatSpread,
  listBackupRuns,
  snapshotMoment,
} from "../../../backups/rules/runs";
import type { BackupRun } from "../../../backups/rules/runs";
import { splitPvcTitle } from "../../../clients/kube/volumes";
import { list } from "../../../contract/plural";
import { isPvcCertain, namespaceOfPvc } from "./pvcFacts";
import type { PvcFacts, PvcFate, RestoreFate } from "./pvcFacts";

const BACKUPS_ENDED_MS = 2 * DAY_MS;

export interface PvcChoice {
  /** With the best backup for this PVC alone. */
  fate: PvcFate;
  /** The backups of its last volume. A backup that somebody has chosen for it is not among them. */
  line: readonly PvcSnapshot[];
}

const toBackedUpPvc = (title: string, snapshots: readonly PvcSnapshot[]): BackedUpPvc => ({
  name: splitPvcTitle(title),
  snapshots: [...snapshots],
});

/** Keeps the order. If no run fits a namespace, each of its PVCs keeps its own backup. */
export function alignToOneRun(choices: readonly PvcChoice[], facts: PvcFacts): PvcFate[] {
  const inBucket = [...facts.snapshots].map(([title, all]) => toBackedUpPvc(title, all));
  const aligned = new Map<PvcFate, PvcFate>();
  for (const namespace of new Set(choices.map(({ fate }) => namespaceOfPvc(fate.pvc)))) {
    const lost = choices.flatMap(({ fate, line }) => {
      if (fate.action !== "restore" || namespaceOfPvc(fate.pvc) !== namespace) return [];
      return line.includes(fate.snapshot) ? { fate, usable: listUsableBackups(fate, line) } : [];
    });
    if (lost.length < 2) continue;
    const fits = (run: BackupRun): boolean =>
      lost.some(({ usable }) => findInRun(run, usable)) &&
      lost.every(({ fate, usable }) => findInRun(run, usable) ?? isNoPartOf(run, fate, facts));
    const run = listBackupRuns(inBucket, namespace).findLast(fits);
    for (const { fate, usable } of lost) {
      aligned.set(fate, { ...fate, snapshot: (run && findInRun(run, usable)) ?? fate.snapshot });
    }
  }
  return choices.map(({ fate }) => aligned.get(fate) ?? fate);
}

/** A backup that names no volume may be another volume's, so a PVC does not go back to it. */
function listUsableBackups({ snapshot }: RestoreFate, line: PvcChoice["line"]): PvcSnapshot[] {
  const earlier = line.slice(0, line.indexOf(snapshot));
  return [...earlier.filter((one) => one.receipt?.volume && !isSnapshotIncomplete(one)), snapshot];
}

/** A PVC that was deleted, or whose backups were turned off, must not take the others far back. */
function isNoPartOf(run: BackupRun, { pvc, snapshot }: RestoreFate, facts: PvcFacts): boolean {
  // Two runs have the times of one schedule, whichever worker has made their backups.
  const age = Date.parse(run.time) - Date.parse(snapshot.receipt?.runTime ?? snapshot.time);
  if (!run.isComplete || age < 0) return false;
  return age > BACKUPS_ENDED_MS || !isPvcCertain(pvc, facts);
}

const findInRun = (run: BackupRun, among: readonly PvcSnapshot[]): PvcSnapshot | undefined =>
  [...run.backups.values()].find((one) => among.includes(one));

/** For each namespace whose PVCs get backups: how well they fit each other, and the survivors. */
export function describeMomentsOfApps(fates: readonly PvcFate[], facts: PvcFacts): string[] {
  const restored = fates.filter((one) => one.action === "restore");
  return [...new Set(restored.map(({ pvc }) => namespaceOfPvc(pvc)))].flatMap((namespace) => {
    const isOwn = ({ pvc }: PvcFate): boolean => namespaceOfPvc(pvc) === namespace;
    const own = restored.filter(isOwn);
    const survivors = fates.filter((one) => isOwn(one) && mayBeNewer(one, facts));
    const lines = own.length > 1 ? [describeBackups(own, namespace)] : [];
    if (survivors.length > 0) {
      lines.push(`the data of ${listNames(survivors)} is newer than that of ${listNames(own)}`);
    }
    return lines.map((line) => `In ${namespace}, ${line}.`);
  });
}

const mayBeNewer = ({ action }: PvcFate, { cluster }: PvcFacts): boolean =>
  ["keep", "adopt", "resume"].includes(action) ||
  (action === "unchecked" && cluster.state !== "not read");

const listNames = (fates: readonly PvcFate[]): string =>
  list(fates.map(({ pvc }) => splitPvcTitle(pvc).name));

function describeBackups(fates: readonly RestoreFate[], namespace: string): string {
  const taken = fates.map(({ pvc, snapshot }) => toBackedUpPvc(pvc, [snapshot]));
  const [run] = listBackupRuns(taken, namespace);
  if (run?.backups.size === fates.length) {
    return `${listNames(fates)} get the backups of one run: ${describeRunMoments(run)}`;
  }
  const moments = fates.map(({ snapshot }) => snapshotMoment(snapshot));
  const apart = formatSpread(Math.max(...moments) - Math.min(...moments));
  return `${listNames(fates)} have no complete run in common: their backups are ${apart} apart`;
}
