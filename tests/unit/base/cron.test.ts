import { lastScheduledRun, nextScheduledRun } from "../../../src/base/cron";

const HOUR_MS = 3_600_000;
const FRIDAY = Date.parse("2027-01-01T04:00:00Z");

test.each([
  ["0 3 * * *", 23],
  ["0 4 * * *", 24],
  ["0 3 */2 * *", 47],
  ["0 3 * * MON-FRI", 71],
  // Either the day of the month or that of the week is enough.
  ["0 3 2 * 1", 23],
  ["CRON_TZ=Asia/Tokyo 0 3 * * *", 14],
])("%s runs after %d hours", (schedule, hours) => {
  expect(nextScheduledRun(schedule, FRIDAY)).toBe(FRIDAY + hours * HOUR_MS);
});

test.each([
  "",
  "daily",
  "@daily-random",
  "0 3 30 2 *",
  "0 0 3 * * *",
  "*/0 * * * *",
  "CRON_TZ=No/Where 0 3 * * *",
])("%j never runs", (schedule) => expect(nextScheduledRun(schedule, FRIDAY)).toBeUndefined());

test.each([
  ["2027-01-09T01:59:59.900Z", "2027-01-08T02:00:00Z"],
  ["2027-01-09T02:00:00.000Z", "2027-01-09T02:00:00Z"],
  ["2027-01-09T02:04:31.500Z", "2027-01-09T02:00:00Z"],
])("at %s, the last daily run is that of %s", (now, last) => {
  expect(lastScheduledRun("0 2 * * *", Date.parse(now))).toBe(Date.parse(last));
});
