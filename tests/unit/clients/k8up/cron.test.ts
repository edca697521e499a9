/** The schedules of K8up. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { longestBackupAgeMs, nextScheduledRun } from "../../../../clients/k8up/cron";

const HOUR_MS = 3_600_000;
const FRIDAY = Date.parse("2027-01-01T04:00:00Z");

test.each([
  ["0 3 * * *", 23, 24],
  ["0 3 */2 * *", 47, 48],
  ["0 3 ? * MON-FRI", 71, 72],
  ["* * * * 1-5", 1 / 60, 48 + 1 / 60],
  ["0 2/6 * * *", 4, 6],
  ["0 3 2 * 1", 23, 168],
  ["CRON_TZ=Asia/Tokyo 0 3 * * *", 14, 24],
  ["@midnight", 20, 24],
  ["0 */48 * * *", 20, 24],
  ["@hourly-random", 1, 1],
  ["@weekly-random", 168, 168],
  ["@monthly-random", 744, 744],
  ["@every 1h30m", 1.5, 1.5],
])("%s runs within %d hours, and pauses for at most %d", (when, next, pause) => {
  expect(nextScheduledRun(when, FRIDAY)).toBeCloseTo(FRIDAY + next * HOUR_MS);
  expect(longestBackupAgeMs(when, FRIDAY)).toBeCloseTo((pause + 6) * HOUR_MS);
});

test.each([
  "",
  "daily",
  "0 3 30 2 *",
  "0 0 3 * * *",
  "@every 1d",
  "TZ=No/Where 0 3 * * *",
  "@midnight-random",
  "@annually-random",
  "0 3 * * *-random",
  "*/0 * * * *",
])("%j never runs", (when) => {
  expect(nextScheduledRun(when, FRIDAY)).toBeUndefined();
  expect(longestBackupAgeMs(when, FRIDAY)).toBeUndefined();
});

const rows = readFileSync(join(__dirname, "../../../fixtures/cron.tsv"), "utf8").trim().split("\n");

test.each(rows.slice(1).map((row) => row.split("\t")))(
  "%s means what it means to K8up",
  (when, times) => {
    const runs = [Date.parse("2027-01-02T18:00:00Z")];
    while (runs.length <= 4) runs.push(nextScheduledRun(when, runs.at(-1) ?? 0) ?? 0);
    const shown = runs
      .slice(1)
      .flatMap((time) => (time ? new Date(time).toISOString().slice(0, 16) : []));
    expect(shown.join(" ") || "none").toBe(times);
  },
);
