/** Reads the times of the backups and of their check: five fields of cron. Pure. */
import { Cron } from "croner";
import { unlessThrown } from "../contract/errors";

const WITH_ZONE = /^(?:CRON_TZ=(\S+) +)?(.*)$/s;

function parseSchedule(schedule: string): Cron {
  const [, timezone, pattern = ""] = WITH_ZONE.exec(schedule) ?? [];
  const zone = timezone === undefined ? { utcOffset: 0 } : { timezone };
  return new Cron(pattern, { ...zone, mode: "5-part" });
}

/** The first run after `since`. Undefined if the schedule is invalid, or never runs. */
export const nextScheduledRun = (schedule: string, since: number): number | undefined =>
  unlessThrown(() => parseSchedule(schedule).nextRun(new Date(since))?.getTime());

/** The last run that is not after `now`. Undefined if the schedule is invalid, or never runs. */
export function lastScheduledRun(schedule: string, now: number): number | undefined {
  const nextSecond = new Date(now - (now % 1000) + 1000);
  return unlessThrown(() => parseSchedule(schedule).previousRuns(1, nextSecond)[0]?.getTime());
}
