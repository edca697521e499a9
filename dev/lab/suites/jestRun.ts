/**
 * Runs Jest and reads its report. In the lab, failed files run a second time, without other tests,
 * because these tests observe real programs in parallel on few processors. The closing lines name
 * such files.
 */
import { copyFileSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { z } from "zod";
import { unlessThrown } from "../../../src/contract/errors";
import { handOver } from "../../support/command";
import type { CommandOptions } from "../../support/command";
import { cacheDirectory, checkout } from "../paths";
import { say } from "../../support/progress";
import { total } from "../../support/results";
import type { Result } from "../../support/results";
import { TUNED_JEST, makeScratchDirectory, tunedVariables } from "./tuning";

export interface Run extends Result {
  /** The files with failures. */
  files: FailedFile[];
}

export interface FailedFile {
  path: string;
  passed: number;
  /** Titles. Empty if the file does not load. */
  failed: string[];
}

/** A run of Jest. */
export interface Tests {
  /** Its report is kept under this name. */
  name: string;
  projects: readonly string[];
  workers: number;
  /** More options for Jest. Default: none. */
  options?: readonly string[];
  /** A command that starts Jest, with its options. Default: none. */
  launcher?: readonly string[];
  /** Prints only its progress, unless it fails. Default: false. */
  isQuiet?: boolean;
  /** Its temporary files are in memory, and Node has the settings of tuning.ts. Default: false. */
  isTuned?: boolean;
  /** Called first. If it fails, no test runs. Default: nothing. */
  prepare?: () => Promise<Result>;
  /** Called after its tests, while others may still run. Default: nothing. */
  cleanUp?: () => Promise<unknown>;
}

/** Which tests run. */
export interface Choice {
  env: Record<string, string>;
  /** Jest's options that select files. Default: all. */
  files?: readonly string[];
}

const report = z.object({
  numPassedTests: z.number(),
  numFailedTests: z.number(),
  numRuntimeErrorTestSuites: z.number(),
  testResults: z
    .array(
      z.object({
        name: z.string(),
        status: z.string(),
        assertionResults: z.array(z.object({ fullName: z.string(), status: z.string() })),
      }),
    )
    .default([]),
});

/** In the titles of the tests that are left to the soak run: tests/selection.ts. */
const LEFT_TO_SOAK = "(soak)";

/** If more files fail, there is probably one common cause, and a second run would not help. */
const MOST_FILES = 6;

/**
 * Runs all tests in parallel. `prepareAgain`: called before failed files run a second time, to
 * create a new lab. Without it, nothing runs twice.
 */
export async function runTests(
  tests: readonly Tests[],
  { env, files = [] }: Choice,
  prepareAgain?: () => Promise<Result>,
): Promise<Result> {
  const runs = await Promise.all(tests.map((one) => firstRun(one, env, files)));
  const first = joined(runs);
  if (prepareAgain === undefined) return first;
  const paths = first.files.map(({ path }) => path);
  // A run without failed files has failed as a whole.
  const isBroken = runs.some(({ code, files }) => code !== 0 && files.length === 0);
  if (isBroken || paths.length === 0 || paths.length > MOST_FILES) return first;
  say(`tests: these files failed, and run once more, alone: ${paths.join(" ")}`);
  const prepared = await prepareAgain();
  if (prepared.code !== 0) return total([first, prepared]);
  const projects = tests.flatMap((one) => one.projects);
  const alone = ["--runInBand", "--runTestsByPath", ...paths];
  const second = await jest({ name: "alone", projects }, env, alone);
  for (const title of unstable(first, second)) say(`tests: unstable, passed alone: ${title}`);
  return total([combined(first, second), prepared]);
}

async function firstRun(
  tests: Tests,
  env: Record<string, string>,
  chosen: readonly string[],
): Promise<Run> {
  const { workers, options = [], prepare } = tests;
  const prepared = { ...((await prepare?.()) ?? total([])), files: [] };
  if (prepared.code !== 0) return prepared;
  const run = await jest(tests, env, [`--maxWorkers=${workers}`, ...options, ...chosen]);
  await tests.cleanUp?.();
  return joined([prepared, run]);
}

const joined = (runs: readonly Run[]): Run => ({
  ...total(runs),
  files: runs.flatMap(({ files }) => files),
});

/** For files that ran twice, the second run counts. */
export function combined(first: Run, second: Run): Result {
  const before = first.files.reduce((sum, { passed }) => sum + passed, 0);
  const { failed, causes = [], code } = second;
  const passed = first.passed - before + second.passed;
  const repeated = [...(first.repeated ?? []), ...first.files.map(({ path }) => path)];
  return { passed, failed, skipped: first.skipped ?? 0, repeated, causes, code };
}

/** Tests that failed only in the first run. Empty if the second run was killed. */
export function unstable(first: Run, second: Run): string[] {
  if (second.failed > 0 && second.files.length === 0) return [];
  return first.files.flatMap(({ path, failed }) => {
    const again = second.files.find((file) => file.path === path);
    const titles = failed.filter((title) => again?.failed.includes(title) !== true);
    return titles.map((title) => `${path}: ${title}`);
  });
}

/** The report stays in the cache as tests-NAME.json. It has the duration of each test. */
async function jest(
  { name, projects, launcher = [], isQuiet = false, isTuned = false }: Omit<Tests, "workers">,
  env: Record<string, string>,
  options: readonly string[],
): Promise<Run> {
  const scratch = makeScratchDirectory();
  const output = join(scratch, "report.json");
  const program = isTuned ? TUNED_JEST : ["jest"];
  const command = [...program, "--json", `--outputFile=${output}`, "--selectProjects", ...projects];
  try {
    const start = isQuiet ? runQuietly : handOver;
    const code = await start([...launcher, ...command, ...options], {
      cwd: checkout,
      env: { ...process.env, ...(isTuned && tunedVariables(scratch)), ...env },
    });
    const run = resultsIn(output);
    if (existsSync(output)) copyFileSync(output, join(cacheDirectory, `tests-${name}.json`));
    // Jest itself may fail without a failed test.
    const failed = Math.max(run.failed, code === 0 ? 0 : 1);
    const causes = failuresIn(run.files);
    if (failed > 0 && causes.length === 0) causes.push(`jest ${name}: exit code ${code}`);
    return { ...run, failed, causes, code };
  } finally {
    // A failed test may have left a mount there.
    unlessThrown(() => rmSync(scratch, { recursive: true, force: true }));
  }
}

/** Runs Jest, and shows its standard error only after a failure: tests cause errors on purpose. */
async function runQuietly(command: readonly string[], options: CommandOptions): Promise<number> {
  say("tests: looking for files");
  let stderr = "";
  const onStderr = (text: string): void => void (stderr += text);
  const quiet = [...command, "--reporters=./tests/quietReporter.mjs"];
  const code = await handOver(quiet, { ...options, onStderr, hidesStderr: true });
  if (code !== 0) say(`tests: the standard error of all files:\n${stderr}`);
  return code;
}

export const failuresIn = (files: readonly FailedFile[]): string[] =>
  files.flatMap(({ path, failed }) =>
    failed.length === 0 ? [path] : failed.map((title) => `${path}: ${title}`),
  );

/** A file that does not load has no tests. A killed jest writes no report. */
export function resultsIn(output: string): Omit<Run, "code"> {
  const text = existsSync(output) ? readFileSync(output, "utf8") : "";
  if (text === "") return { passed: 0, failed: 1, files: [] };
  const { testResults, ...sums } = report.parse(JSON.parse(text));
  const skipped = testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ status, fullName }) => status === "pending" && !fullName.includes(LEFT_TO_SOAK));
  return {
    skipped: skipped.length,
    passed: sums.numPassedTests,
    failed: sums.numFailedTests + sums.numRuntimeErrorTestSuites,
    files: testResults
      .filter(({ status }) => status === "failed")
      .map(({ name, assertionResults: tests }) => ({
        path: relative(checkout, name),
        passed: tests.filter(({ status }) => status === "passed").length,
        failed: tests.filter(({ status }) => status === "failed").map(({ fullName }) => fullName),
      })),
  };
}
