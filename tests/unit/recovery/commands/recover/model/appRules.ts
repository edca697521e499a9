/**
 * The rules for an app, which is a namespace. Only the texts come from the product.
 *
 * - It starts on an empty volume only if the plan says so, and it does not go on with one that an
 *   earlier release has left.
 * - A claim that is owed data keeps its source, if that has survived.
 * - Its lost claims get the backups of one run, if they have one. The plan names any other halves.
 */
import { DAY_MS } from "../../../../../../src/base/wait";
import { describePvcFate } from "../../../../../../src/recovery/commands/recover/pvcText";
import { describeMomentsOfApps } from "../../../../../../src/recovery/commands/recover/oneRun";
import { findResult } from "./pvcRule";
import type { Case } from "./pvcRule";
import type { Report } from "./recovery";
import { namespaceOf } from "./world";

export const RUNS_EMPTY = "lets an app run on an empty volume";
export const DROPS_SOURCE = "does not give a claim the data that it is owed";
export const MIXES_RUNS = "gives an app the backups of two runs";

/** `empty`: the claims that have just got an empty volume. */
export function judgeStarts({ world, facts, claims }: Case, empty: readonly string[]): string[] {
  return claims.flatMap((one) => {
    const fate = describePvcFate(one, facts);
    const isUnfilled = world.startedEmpty.has(world.cluster.bound.get(one.pvc)?.name ?? "");
    const isKnown = facts.recovery?.unheld.includes(one.pvc) === true;
    if (isUnfilled && isKnown && one.action === "keep") return RUNS_EMPTY;
    const isNamed = /starts empty|gets a new volume|seems deleted|was not checked/.test(fate);
    return empty.includes(one.pvc) && !isNamed ? RUNS_EMPTY : [];
  });
}

export function judgeOwedSources(judged: Case, { counts }: Report): string[] {
  const { world, facts } = judged;
  counts.owed += facts.owed.length;
  return facts.owed.flatMap(({ pvc, source }) => {
    const snapshots = world.snapshots.get(pvc) ?? [];
    // The cluster's backup has brought back the record of a wait that has ended since.
    const made = facts.cluster.state === "from backup" ? facts.cluster.made : Infinity;
    if (facts.snapshots.get(pvc)?.some(({ time }) => Date.parse(time) > made)) return [];
    const result = findResult(pvc, judged);
    if (source.kind === "backup") {
      const hasData = snapshots.some(({ id, writes }) => id === source.snapshot && writes.length);
      return hasData && result !== source.snapshot ? DROPS_SOURCE : [];
    }
    if (!("volume" in source)) return [];
    const hasSurvived = world.directories().some(({ volume }) => volume === source.volume);
    return hasSurvived && result !== source.volume ? DROPS_SOURCE : [];
  });
}

export function judgeHalves(judged: Case, { counts }: Report): string[] {
  const { world, facts, claims } = judged;
  const text = describeMomentsOfApps(claims, facts).join("\n");
  const app = claims.filter(({ pvc }) => namespaceOf(pvc) === "shop" && world.git.has(pvc));
  const lost = app.flatMap((one) => {
    if (one.action !== "restore") return [];
    const all = world.snapshots.get(one.pvc) ?? [];
    const taken = all.find(({ id }) => id === one.snapshot.id);
    const isRecorded = (id: string) =>
      facts.snapshots.get(one.pvc)?.some((each) => each.id === id && each.receipt?.run);
    const usable = all.filter((each) => each.isWhole && each.volume === taken?.volume);
    const runs = usable.filter(({ id }) => isRecorded(id)).map(({ run }) => run);
    const isChosen =
      facts.owed.some(({ pvc }) => pvc === one.pvc) ||
      facts.volumes.some(({ restoredFrom }) => restoredFrom === taken?.id);
    return { run: taken?.run ?? 0, runs, isChosen, isRecorded: isRecorded(one.snapshot.id) };
  });
  const [first, second] = lost;
  if (first === undefined) return [];
  const survives = app.some(({ action }) => ["keep", "adopt"].includes(action));
  if (survives && !/In shop, .* is newer than/.test(text)) return ["does not name a newer half"];
  if (second === undefined) return [];
  counts.pairs++;
  const shared = first.runs.findLast((run) => second.runs.includes(run));
  const isFree = !first.isChosen && !second.isChosen;
  if (isFree && shared !== undefined && lost.some(({ run }) => run < shared)) {
    return ["passes over the last complete run"];
  }
  if (first.run === second.run) return [];
  // The backups of one claim have ended long before those of the other.
  const hasEnded = Math.abs(first.run - second.run) > DAY_MS;
  const areRecorded = first.isRecorded && second.isRecorded;
  if (isFree && shared !== undefined && areRecorded && !hasEnded) return [MIXES_RUNS];
  return /In shop, .*(no complete run|not of one moment)/.test(text) ? [] : ["hides two runs"];
}
