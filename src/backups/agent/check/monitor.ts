/** Calls the URL of the owner's monitor. The URL is a secret, so no argument or message has it. */
import { runProgram } from "../../../base/process";
import type { BackupCheckResult } from "../../clients/check";

type CallOutcome = Pick<BackupCheckResult, "faults" | "isUrlCalled" | "isCallConfirmed">;

/** Unlike Node's fetch, curl uses the proxy of the worker. It reads the URL from its input. */
const CURL = ["--disable", "--config", "-", "--globoff", "--silent", "--fail", "--location"];
const LIMITS = ["--max-time", "20", "--retry", "3"];
const AS_POST = ["--data", "", "--post301", "--post302"];

/** The first pattern that fits an answer, in lower case and without spaces, gives its cause. */
const REFUSALS: [RegExp, string][] = [
  [/^ok\(notfound\)/, "the monitor has no check with this URL"],
  [/^ok\(ratelimited\)/, "the monitor has ignored the call, because it gets too many"],
  [/^ok\(|^\{.*"ok":false/, "the monitor has refused the call"],
  [/^<(!doctype)?html/, "it leads to a web page, and not to the monitor's check"],
];
/** Of healthchecks.io and Uptime Kuma. Another monitor may answer anything. */
const CONFIRMATIONS = ["ok", "created", '{"ok":true}'];

/** A check at healthchecks.io can ignore a GET, and an older Uptime Kuma takes no POST. */
export async function callMonitor(url: string): Promise<CallOutcome> {
  const posted = await request(url, AS_POST);
  const { code, status, body } = [404, 405].includes(posted.status) ? await request(url) : posted;
  if (status >= 300) return failure(`its server has answered with the status ${status}`);
  if (code !== 0 || status < 200) return failure(`curl has exited with ${code}`);
  const answer = body.toLowerCase().replace(/[\s\0]/g, "");
  const refusal = REFUSALS.find(([pattern]) => pattern.test(answer));
  if (refusal !== undefined) return failure(refusal[1]);
  return { faults: [], isUrlCalled: true, isCallConfirmed: CONFIRMATIONS.includes(answer) };
}

const failure = (cause: string): CallOutcome => ({
  faults: [{ kind: "ping", cause }],
  isUrlCalled: false,
  isCallConfirmed: false,
});

async function request(url: string, method: readonly string[] = []) {
  const args = [...CURL, ...LIMITS, ...method, "--write-out", "%{http_code}"];
  const input = `url = ${JSON.stringify(url)}\n`;
  // curl ignores HTTP_PROXY in upper case.
  const env = { http_proxy: process.env["HTTP_PROXY"], ...process.env };
  const { code, stdout } = await runProgram("curl", args, { input, env });
  return { code, status: Number(stdout.slice(-3)), body: stdout.slice(0, -3) };
}
