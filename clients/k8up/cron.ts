/** Reads the schedules of K8up: those of Go's robfig/cron, and `@daily-random`. Pure. */
import { Cron } from "croner";
import { DAY_MS } from "../../base/wait";
import { sum } from "../../contract/collections";
import { unlessThrown } from "../../contract/errors";
import { toPlainCronPattern } from "./cronPattern";
import type { BackupSchedule } from "./objects";

/** How long a backup may take after its time. */
export const BACKUP_GRACE_MS = DAY_MS / 4;

const UNIT_MS = new Map(Object.entries({ h: 3_600_000, m: 60_000, s: 1000, ms: 1 }));
const DURATION_PART = /(\d+\.?\d*|\.\d+)(h|ms|m|s)/g;
/** K8up has no `@midnight-random`, and fails on its own `@annually-random`. */
const RANDOM = /^(@(?:hourly|daily|weekly|monthly|yearly))-random$/;
const WITH_ZONE = /^(?:(?:CRON_)?TZ=(\S+) +)?(.*)$/s;
/** Enough runs for each pause of a usual schedule. */
const SAMPLE_RUNS = 100;

/**
 * The latest time of the first run after `since`. Undefined if the schedule is invalid, or never
 * runs. K8up's operator has UTC, unless the schedule names a zone.
 */
export function nextScheduledRun(when: string, since: number): number | undefined {
  if (!RANDOM.test(when)) return listRuns(when, since, 1)[0];
  // K8up picks one moment of the period, and keeps it.
  const pauses = listPauses(when, since, 5);
  return pauses.length === 0 ? undefined : since + Math.max(...pauses);
}

/** The age beyond which a backup is overdue at any time. Undefined if the schedule never runs. */
export function longestBackupAgeMs(when: string, now: number): number | undefined {
  const pauses = listPauses(when, now, SAMPLE_RUNS);
  if (pauses.length === 0) return undefined;
  // The runs of one day can hide the pause of a weekend or a season, so each day gets a look.
  const gaps = Array.from({ length: 366 }, (_, day) => now + day * DAY_MS).map((time) =>
    measurePauseAround(when.replace(RANDOM, "$1"), time),
  );
  return Math.max(...pauses, ...gaps) + BACKUP_GRACE_MS;
}

function measurePauseAround(when: string, time: number): number {
  const cron = parseCron(when);
  const next = cron?.nextRun(new Date(time));
  const [previous] = (next && cron?.previousRuns(1, next)) ?? [];
  return next && previous ? next.getTime() - previous.getTime() : 0;
}

/** The shortest time between two runs after `now`. 0 for an invalid schedule. */
export function shortestSchedulePauseMs(when: string, now: number): number {
  const pauses = listPauses(when, now, SAMPLE_RUNS);
  return pauses.length === 0 ? 0 : Math.min(...pauses);
}

function listPauses(when: string, since: number, count: number): number[] {
  const runs = listRuns(when.replace(RANDOM, "$1"), since, count);
  return runs.slice(1).map((time, index) => time - (runs[index] ?? 0));
}

function listRuns(when: string, since: number, count: number): number[] {
  const pause = parseGoDuration(/^@every (.*)/.exec(when.replace(WITH_ZONE, "$2"))?.[1] ?? "");
  if (pause > 0) return Array.from({ length: count }, (_, index) => since + (index + 1) * pause);
  // An unknown zone fails only here.
  const runs = unlessThrown(() => parseCron(when)?.nextRuns(count, new Date(since)));
  return (runs ?? []).map((run) => run.getTime());
}

function parseCron(when: string): Cron | undefined {
  const [, timezone, schedule = ""] = WITH_ZONE.exec(when) ?? [];
  const pattern = toPlainCronPattern(schedule);
  if (pattern === undefined) return undefined;
  const zone = timezone === undefined ? { utcOffset: 0 } : { timezone };
  return unlessThrown(() => new Cron(pattern, { ...zone, mode: "5-part" }));
}

/** `1h30m` in milliseconds. 0 if it is invalid. */
function parseGoDuration(text: string): number {
  if (text.replace(DURATION_PART, "") !== "") return 0;
  const parts = [...text.matchAll(DURATION_PART)];
  return sum(parts.map(([, count, unit = ""]) => Number(count) * (UNIT_MS.get(unit) ?? 0)));
}

/** The first job of a Schedule whose time K8up refuses, or that is never due. */
export const findJobWithoutRun = (
  { times }: BackupSchedule,
  now: number,
): BackupSchedule["times"][number] | undefined =>
  times.find(({ when }) => nextScheduledRun(when, now) === undefined);

export const CRON_SYNTAX = "five fields of cron, with the weekdays 0 to 6 or SUN to SAT";
