/** The lines are those of restic 0.18.1. */
import { adviseOnBucket, resticCause } from "../../../../src/backups/clients/resticErrors";

const RETRY = "returned error, retrying after 1.493167192s";
const SIGNATURE = "The request signature we calculated does not match the signature you provided.";
const UNKNOWN_KEY = "The AWS Access Key Id you provided does not exist in our records.";
const OF_BACKBLAZE = "Signature validation failed";
const UNAUTHORIZED = "unexpected HTTP response (401): 401 Unauthorized";
const LOCKED =
  "unable to create lock in backend: " +
  "repository is already locked exclusively by PID 24654 on vm by root (UID 0, GID 0)";
const LOCK_ERROR = `${LOCKED}\nlock was created at 2027-01-03 15:47:31 (456.039126ms ago)`;
const LOCK_JSON = JSON.stringify({ message_type: "exit_error", code: 11, message: LOCK_ERROR });
const LOAD = "Load(<index/7a0acd52>, 0, 0)";
const DENIED = "open /data/file: permission denied";

test.each([
  [`Stat(<config/>) ${RETRY}: Stat: ${SIGNATURE}\n`, SIGNATURE, "the right keys"],
  [`Stat(<config/>) ${RETRY}: Stat: ${UNKNOWN_KEY}\n`, UNKNOWN_KEY, "the right keys"],
  [`Stat(<config/>) ${RETRY}: Stat: ${OF_BACKBLAZE}\n`, OF_BACKBLAZE, "the right keys"],
  [`Stat(<config/>) failed: ${UNAUTHORIZED}\n`, UNAUTHORIZED, "the right keys"],
  ["Fatal: wrong password or no key found", "wrong password", "BACKUP_PASSWORD"],
  [LOCK_ERROR, LOCKED, "the lock expires"],
  [LOCK_JSON, LOCKED, "the lock expires"],
  [`${LOAD} ${RETRY}: EOF`, `${LOAD} failed: EOF`, "Correct that"],
  [JSON.stringify({ message_type: "error", error: { message: DENIED } }), DENIED, "Correct that"],
  ["signal terminated received, cleaning up\nFatal: canceled", "does not answer", "Correct that"],
])("the cause in %j is one line, and has its remedy", (stderr, part, remedy) => {
  const cause = resticCause(stderr);
  expect(cause).toContain(part);
  expect(cause).not.toMatch(/\n|retrying|<config/);
  expect(adviseOnBucket(cause)).toContain(remedy);
});
