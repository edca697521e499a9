import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { combined, failuresIn, resultsIn, unstable } from "../../../dev/lab/suites/jestRun";
import type { Run } from "../../../dev/lab/suites/jestRun";
import type { Result } from "../../../dev/support/results";
import { checkout } from "../../../dev/lab/paths";
import { passedIn } from "../../../dev/lab/suites/soakRecord";
import { contractCounts } from "../../../dev/lab/suites/suite";
import { summary, total } from "../../../dev/support/results";

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-suite-"));
const report = join(directory, "report.json");
afterAll(() => rmSync(directory, { recursive: true }));

const verified: Result = { passed: 0, failed: 0, code: 0 };

test("the last line contains the sum of all parts", () => {
  const results = [
    verified,
    { passed: 120, failed: 0, code: 0 },
    { passed: 3, failed: 0, code: 0 },
  ];
  expect(summary(results)).toEqual({ good: true, lines: ["123 passed, 0 failed"] });
});

test("the closing lines name what ran twice, and count what was skipped", () => {
  const repeated = ["tests/lab/hosts/cost.test.ts"];
  const { good, lines } = summary([
    verified,
    { passed: 3, failed: 0, skipped: 4, repeated, code: 0 },
  ]);
  expect(good).toBe(true);
  expect(lines).toEqual([
    expect.stringContaining("lab/hosts/cost.test.ts"),
    "3 passed, 0 failed, 4 skipped",
  ]);
});

test("a cancellation counts, also after a failure", () => {
  const ended = [0, 1, 130].map((code) => ({ passed: 0, failed: 0, code }));
  expect(total(ended).code).toBe(130);
});

test("the closing lines name what failed", () => {
  const causes = failuresIn([
    { path: "a.test.ts", passed: 1, failed: ["reboots"] },
    { path: "b.test.ts", passed: 0, failed: [] },
  ]);
  expect(summary([verified, { passed: 1, failed: 2, causes, code: 1 }]).lines).toEqual([
    "failed: a.test.ts: reboots",
    "failed: b.test.ts",
    "1 passed, 2 failed",
  ]);
});

test("a test that is left to the soak run does not count as skipped", () => {
  const assertionResults = ["mounts", "long (soak) row"].map((fullName) => ({
    fullName,
    status: "pending",
  }));
  const sums = { numPassedTests: 0, numFailedTests: 0, numRuntimeErrorTestSuites: 0 };
  const testResults = [{ name: "a.test.ts", status: "skipped", assertionResults }];
  writeFileSync(report, JSON.stringify({ ...sums, testResults }));
  expect(resultsIn(report).skipped).toBe(1);
});

test("the sequencer names only files that exist", () => {
  const text = readFileSync(join(checkout, "tests", "sequencer.mjs"), "utf8");
  const names = text.match(/(?<=")(?!unit\/)\w+\/\w+(?=")/g) ?? [];
  expect(names.length).toBeGreaterThan(10);
  const exists = (name: string): boolean => existsSync(join(checkout, `tests/lab/${name}.test.ts`));
  expect(names.filter((name) => !exists(name))).toEqual([]);
});

test.each<[string, Result]>([
  ["a test failed", { passed: 5, failed: 2, code: 1 }],
  ["a command failed", { passed: 5, failed: 0, code: 1 }],
])("the suite fails if %s", (_, result) => {
  const lines = [`5 passed, ${result.failed} failed`];
  expect(summary([verified, result])).toEqual({ good: false, lines });
});

test("a test file that does not load counts as a failure", () => {
  writeFileSync(
    report,
    JSON.stringify({ numPassedTests: 4, numFailedTests: 1, numRuntimeErrorTestSuites: 2 }),
  );
  expect(resultsIn(report)).toEqual({ passed: 4, failed: 3, skipped: 0, files: [] });
});

test("a soak run counts the files of earlier runs", () => {
  const record = join(directory, "record");
  expect(passedIn(record)).toBe(0);
  writeFileSync(record, "12 tests/lab/vms/drift.test.ts\n3 tests/lab/vms/volumes.test.ts\n");
  expect(passedIn(record)).toBe(15);
});

test("jest without a report counts as a failure", () => {
  const none = join(directory, "none.json");
  expect(resultsIn(none)).toEqual({ passed: 0, failed: 1, files: [] });
});

describe("files that failed run once more", () => {
  const path = "tests/lab/hosts/cost.test.ts";
  const first: Run = {
    passed: 100,
    failed: 2,
    code: 1,
    files: [{ path, passed: 8, failed: ["reboots", "goes back"] }],
  };

  test("their results replace those of the first run", () => {
    const second: Run = { passed: 10, failed: 0, code: 0, files: [] };
    expect(combined(first, second)).toMatchObject({ passed: 102, failed: 0, repeated: [path] });
    expect(unstable(first, second)).toEqual([`${path}: reboots`, `${path}: goes back`]);
  });

  test("a test that fails again has failed", () => {
    const files = [{ path, passed: 9, failed: ["reboots"] }];
    const second: Run = { passed: 9, failed: 1, code: 1, files };
    expect(combined(first, second)).toMatchObject({ passed: 101, failed: 1, code: 1 });
    expect(unstable(first, second)).toEqual([`${path}: goes back`]);
  });

  test("a second run that was killed shows nothing", () => {
    const second: Run = { passed: 0, failed: 1, code: 137, files: [] };
    expect(unstable(first, second)).toEqual([]);
  });
});

test("a contract suite counts as its checks; without a report it has failed", () => {
  writeFileSync(report, JSON.stringify({ passed: 57, failed: 1 }));
  expect(contractCounts(report)).toEqual({ passed: 57, failed: 1 });
  expect(contractCounts(join(directory, "none.json"))).toEqual({ passed: 0, failed: 1 });
});
