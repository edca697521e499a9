/** Translates the times of K8up and of a CronJob into the five fields of a site. Pure. */
import { nextScheduledRun } from "../../../../base/cron";

const NAMED = new Map([
  ["@hourly", "0 * * * *"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@weekly", "0 0 * * 0"],
  ["@monthly", "0 0 1 * *"],
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
  // K8up picks any time of the period.
  ["@hourly-random", "0 * * * *"],
  ["@daily-random", "0 2 * * *"],
  ["@weekly-random", "0 2 * * 0"],
  ["@monthly-random", "0 2 1 * *"],
  ["@yearly-random", "0 2 1 1 *"],
]);
const LAST_VALUES = [59, 23, 31, 12, 6];

/** `zone` applies unless the schedule has its own. Undefined if no five fields mean the same. */
export function toSiteSchedule(schedule: string, zone = ""): string | undefined {
  const [, own = zone, when = ""] = /^(?:(?:CRON_)?TZ=(\S+) +)?(.*)$/s.exec(schedule.trim()) ?? [];
  const fields = (NAMED.get(when) ?? fromInterval(when) ?? when)
    .split(/\s+/)
    // In Go's cron, `?` is a star, and `5/20` means `5-59/20`.
    .map((field, index) =>
      field.replace("?", "*").replace(/(?<=^|,)(\d+)\//g, `$1-${LAST_VALUES[index] ?? 0}/`),
    );
  const result = [...(own === "" ? [] : [`CRON_TZ=${own}`]), ...fields].join(" ");
  const isValid = fields.length === 5 && nextScheduledRun(result, Date.now()) !== undefined;
  return isValid ? result : undefined;
}

function fromInterval(when: string): string | undefined {
  const hours = Number(/^@every (\d+)h$/.exec(when)?.[1]);
  if (24 % hours !== 0) return undefined;
  return hours === 24 ? "0 2 * * *" : `0 */${hours} * * *`;
}
