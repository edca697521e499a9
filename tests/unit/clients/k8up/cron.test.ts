/** The schedules of K8up. */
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
  ["@hourly-random", 1, 1],
  ["@weekly-random", 168, 168],
  ["@monthly-random", 744, 744],
  ["@every 1h30m", 1.5, 1.5],
])("%s runs within %d hours, and pauses for at most %d", (when, next, pause) => {
  expect(nextScheduledRun(when, FRIDAY)).toBeCloseTo(FRIDAY + next * HOUR_MS);
  expect(longestBackupAgeMs(when, FRIDAY)).toBeCloseTo((pause + 6) * HOUR_MS);
});

test.each(["", "daily", "0 3 30 2 *", "0 0 3 * * *", "@every 1d", "TZ=No/Where 0 3 * * *"])(
  "%j never runs",
  (when) => {
    expect(nextScheduledRun(when, FRIDAY)).toBeUndefined();
    expect(longestBackupAgeMs(when, FRIDAY)).toBeUndefined();
  },
);
