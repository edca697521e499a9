/**
 * Fails each read of the daily check in turn. The result must never be better than with that read,
 * and must say what was not checked. A first run finds the reads, so a new one is covered too.
 */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { byName } from "../selection";
import { CheckSandbox } from "./dailyCheck/run";
import type { Answer, Call } from "./dailyCheck/run";
import { CheckedSite, PING_URL, TROUBLES, YESTERDAY } from "./dailyCheck/site";
import type { Trouble } from "./dailyCheck/site";

// Each test runs the check some twenty times.
jest.setTimeout(900_000);

const sandbox = new CheckSandbox();
beforeAll(() => sandbox.start());
afterAll(() => sandbox.stop());

interface Failure {
  name: string;
  /** Whether only the output is wrong, and the exit code is 0. */
  isOfOutput?: true;
  change: (right: Answer, call: Call) => Answer;
}

/** curl prints the status, and has the answer in a file. */
const wrongOutput = (name: string, change: (right: string) => string): Failure => ({
  name,
  isOfOutput: true,
  change: ({ stdout = "", body }) =>
    body === undefined ? { stdout: change(stdout) } : { stdout, body: change(body) },
});

function timeOut(_: Answer, { words, hasLimit }: Call): Answer {
  if (words.includes("--max-time")) return { code: 28, stdout: "000" };
  return hasLimit ? { code: 143 } : { hangs: true };
}

const FAILURES: Failure[] = [
  { name: "an error", change: () => ({ code: 1, stderr: "connection refused\n" }) },
  { name: "an error after the answer", change: (right) => ({ ...right, code: 1 }) },
  { name: "a time-out", change: timeOut },
  wrongOutput("text", () => "upstream connect error\n"),
  wrongOutput("nothing", () => ""),
  wrongOutput("the beginning of the answer", (right) => right.slice(0, right.length / 4)),
  wrongOutput("null", () => "null\n"),
  wrongOutput("an empty object", () => "{}\n"),
  wrongOutput("a list of empty objects", () => "[{}]\n"),
  wrongOutput("items without fields", () => '{"items":[{}],"data":{}}\n'),
];

/** The name, the faults, and the failures that CI tries. The soak tries all. */
type SweptSite = [string, readonly Trouble[], string[]];

const SITES = byName<SweptSite>(
  [
    ["no fault", [], ["a time-out", "nothing", "the beginning of the answer", "an empty object"]],
    ["all faults", TROUBLES, ["an error", "text"]],
    ...TROUBLES.map((one): SweptSite => [one, [one], []]),
  ],
  ([name]) => name,
  ["no fault", "all faults"],
);

/** It only decides whether a failed read of the data is tried again. */
const HARMLESS = /^restic list index/;

const storedFault = z.object({
  kind: z.string(),
  cause: z.string(),
  claim: z.string().optional(),
  member: z.string().optional(),
  repository: z.string().optional(),
});
type Fault = z.infer<typeof storedFault>;
const storedResult = z.looseObject({
  isCallConfirmed: z.boolean().optional(),
  faults: z.array(storedFault),
});

/** Leaves out the temporary directory, which differs between runs. */
const nameOfRead = ({ words, repository }: Call): string =>
  [...words.filter((word) => !word.startsWith("/")), words[0] === "restic" ? repository : ""]
    .join(" ")
    .trim();

const isWrite = ({ words }: Call): boolean => words.includes("create") || words.includes("apply");

async function runCheck(site: CheckedSite, failed?: { read: string; failure: Failure }) {
  const before = site.result;
  const reads = new Map<string, Call>();
  let hasFailed = false;
  const { code, log } = await sandbox.run((call) => {
    const read = nameOfRead(call);
    if (!isWrite(call)) reads.set(read, call);
    const right = site.answer(call);
    const given = read === failed?.read ? failed.failure.change(right, call) : right;
    hasFailed ||= !isDeepStrictEqual(given, right);
    return given;
  });
  const isStored = site.result !== before;
  const result = isStored ? storedResult.parse(JSON.parse(site.result ?? "")) : undefined;
  return { code, log, reads, hasFailed, result, faults: result?.faults ?? [], site };
}
type Outcome = Awaited<ReturnType<typeof runCheck>>;

const nameOfFault = ({ kind, claim, member, repository }: Fault): string =>
  [kind, claim ?? member ?? repository].join(" ").trim();

/** The words by which a result says that it has not looked for this fault. */
function partOf({ kind, claim, repository, cause }: Fault): string {
  if (kind === "member") return "the members";
  const isWiped = kind === "wiped" && !cause.endsWith(".cluster");
  return claim !== undefined || isWiped || repository === "claims"
    ? "the PVCs' backups"
    : "the cluster's backups";
}

const isAdmission = ({ kind, cause }: Fault): boolean =>
  ["store", "damaged", "ping"].includes(kind) || cause.includes("has not checked");

/** The breaches of the rule in one run. */
function judge(read: string, seen: Outcome, right: Outcome): string[] {
  const { code, log, result, faults, site } = seen;
  if ([log, site.result].join().includes(PING_URL)) return ["shows the URL"];
  if (result === undefined) {
    const isHonest = code !== 0 && site.pings === 0 && log.includes("has not checked anything");
    return isHonest ? [] : ["stores no result, and does not say so"];
  }
  const known = right.faults.map((one) => JSON.stringify(one));
  const added = faults.filter((one) => !known.includes(JSON.stringify(one)));
  if (HARMLESS.test(read) && added.length === 0 && faults.length === known.length) return [];
  const isCall = read.startsWith("curl");
  // A monitor of the user's own may answer anything.
  if (isCall && added.length === 0) return result.isCallConfirmed === false ? [] : ["is confirmed"];

  const admissions = added.filter(isAdmission);
  const isExcused = (lost: Fault): boolean =>
    admissions.some(({ kind, cause }) =>
      kind === "store" ? lost.kind !== "member" : cause.includes(partOf(lost)),
    );
  const lost = right.faults.filter((one) => !faults.map(nameOfFault).includes(nameOfFault(one)));
  const invented = added.filter((one) => !isAdmission(one) && one.kind !== "broken");
  return [
    ...(code === 0 ? ["succeeds"] : []),
    ...(site.pings > 0 && !isCall ? ["calls the monitor"] : []),
    ...(admissions.length === 0 ? ["does not say what it has not checked"] : []),
    ...lost.filter((one) => !isExcused(one)).map((one) => `loses "${nameOfFault(one)}"`),
    ...invented.map((one) => `invents "${nameOfFault(one)}"`),
  ];
}

/** The next check builds on the stored result. It must find what the failed one has not. */
async function judgeNextDay(troubles: readonly Trouble[], seen: Outcome, right: Outcome) {
  const site = new CheckedSite(troubles);
  site.result = seen.site.result;
  const next = (await runCheck(site)).faults.map(nameOfFault);
  const reported = [...seen.faults.map(nameOfFault), ...next];
  const expected = right.faults.map(nameOfFault);
  const shares = [...seen.site.shares, ...site.shares];
  return [
    ...expected.filter((one) => !reported.includes(one)).map((one) => `never finds "${one}"`),
    ...next.filter((one) => !expected.includes(one)).map((one) => `invents "${one}" the next day`),
    ...right.site.shares.filter((one) => !shares.includes(one)).map((one) => `skips ${one}`),
  ];
}

describe.each(SITES)("a site with %s", (_, troubles, inCi) => {
  const failures = byName(FAILURES, ({ name }) => name, inCi);
  let right: Outcome;
  beforeAll(async () => {
    right = await runCheck(new CheckedSite(troubles));
  });

  test("is judged rightly if all reads work", () => {
    const isHealthy = troubles.length === 0;
    expect(right.site.unknown).toEqual([]);
    expect(right.faults.filter(({ kind }) => kind !== "broken")).toHaveLength(troubles.length);
    expect(right).toMatchObject({ code: isHealthy ? 0 : 1, site: { pings: isHealthy ? 1 : 0 } });
    expect(right.reads.size).toBeGreaterThan(10);
  });

  /** Many failures leave the same result behind, apart from its time and the causes. */
  const nextDays = new Map<string, string[]>();

  test.each(failures)("never looks better if a read gives $name", async (failure) => {
    const breaches: string[] = [];
    let failedReads = 0;
    for (const [read, call] of right.reads) {
      if (failure.isOfOutput && call.isDiscarded) continue;
      const seen = await runCheck(new CheckedSite(troubles), { read, failure });
      // The right answer may be an error itself, such as NotFound.
      if (!seen.hasFailed) continue;
      failedReads += 1;
      const left = JSON.stringify({
        ...seen.result,
        time: "",
        faults: seen.faults.map(nameOfFault),
      });
      const later = nextDays.get(left) ?? (await judgeNextDay(troubles, seen, right));
      nextDays.set(left, later);
      const all = [...judge(read, seen, right), ...later];
      if (all.length > 0) breaches.push(`${read}: ${all.join(", ")}`);
    }
    expect(breaches).toEqual([]);
    expect(failedReads).toBeGreaterThan(10);
  });
});

test.each([
  ["no result", undefined, 2],
  [
    "a result without IDs",
    JSON.stringify({ ...JSON.parse(YESTERDAY), repositories: undefined }),
    6,
  ],
])("the check goes on from %s", async (_, stored, nextShare) => {
  const site = new CheckedSite();
  site.result = stored;
  expect(await runCheck(site)).toMatchObject({ code: 0, result: { nextShare, faults: [] } });
});
