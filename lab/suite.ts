/** `lab/run quick | test | soak`: runs the checks and tests, and prints their sum in one line. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { handOver } from "./command";
import { isUp } from "./hosts";
import { runTests, total } from "./jestRun";
import type { Choice, Result, Tests } from "./jestRun";
import { HOSTS } from "./network";
import { checkout, labDirectories, stackOfLab, stateDirectory } from "./paths";
import { ensureSystemPackages, requireMachine } from "./prerequisites";
import { say } from "./progress";
import { passedIn, soakRecord } from "./soakRecord";
import { verify } from "./verify";

/** Environment variables of tests/sample.ts, tests/selection.ts and the models. */
type Selection = Record<string, string>;

/** The files in which a soak run differs from `npm test`. */
const SELECTED = ["--findRelatedTests", "tests/selection.ts"];

/** What `lab/run contract --json` writes. */
const contractReport = z.object({ passed: z.number(), failed: z.number() });

/** These tests require neither the lab nor Nix. They mostly wait, so several run in parallel. */
const QUICK: Tests = {
  name: "quick",
  projects: ["unit", "scripts", "grpc", "sdk"],
  workers: 6,
  // A worker keeps memory from each file, which slows down its garbage collection and its forks.
  options: ["--workerIdleMemoryLimit=250MB"],
};

/** One lab each. Three occupy two processors. */
const LABS: Tests = { name: "lab", projects: ["lab"], workers: 3 };

/** The same beside labs. */
const OTHERS: Tests = { name: "others", projects: QUICK.projects, workers: 2 };

/** They use programs that the contract suites build. */
const PROGRAMS: Tests = { name: "programs", projects: ["kube", "nix"], workers: 1 };

/** Types, lint, unit tests, scripts in a sandbox, gRPC. Long tables are abridged. */
export function testQuick(): Promise<number> {
  const selection = { ...bySeed(), TEST_QUICK: "1" };
  const tests = (): Promise<Result> =>
    runTests([QUICK], { env: selection }, () => Promise.resolve());
  return summed(selection, verified, tests);
}

/** All parts, with a sample of each table of crash rows. */
export async function testAll(): Promise<number> {
  await requireMachine();
  await ensureSystemPackages();
  const selection = bySeed();
  const checks = Promise.all([verified(), contracts()]).then(total);
  return summed(
    selection,
    () => checks,
    () => inLabs({ env: selection }, checks),
  );
}

/**
 * What testAll leaves out: every row of every table, and longer runs of the models. An interrupted
 * run continues, unless MODEL_SEED is set. `paths`: only the files whose path contains one of them.
 */
export async function testSoak(paths: readonly string[]): Promise<number> {
  // With `-t`, a file would be recorded as passed although most of its tests did not run.
  if (paths.some((path) => path.startsWith("-"))) throw new Error("soak takes paths, no options");
  await requireMachine();
  await ensureSystemPackages();
  const record = await soakRecord();
  if (process.env["MODEL_SEED"] !== undefined) rmSync(record, { force: true });
  const passed = passedIn(record);
  if (passed > 0) say(`tests: ${passed} have passed in an earlier run of this commit`);
  const selection = { TEST_SOAK: "1", MODEL_SEED: process.env["MODEL_SEED"] ?? randomSeed() };
  const isWhole = paths.length === 0;
  const files = ["--passWithNoTests", ...(isWhole ? SELECTED : ["--testPathPatterns", ...paths])];
  const choice = { env: { ...selection, SOAK_RECORD: record }, files };
  const code = await summed(selection, async () => {
    const result = await inLabs(choice, Promise.resolve(total([])));
    return { ...result, passed: passedIn(record) };
  });
  if (code === 0 && isWhole) rmSync(record, { force: true });
  return code;
}

const contracts = async (): Promise<Result> =>
  total([
    await contract("k0s"),
    await contract("kubernetes"),
    await contract("gitea"),
    await contract("nixos"),
  ]);

const randomSeed = (): string => String(Math.floor(Math.random() * 1_000_000));

/** Selects the same rows on each machine, until a commit changes the seed. */
function bySeed(): Selection {
  const seed = process.env["TEST_SEED"] ?? readFileSync(join(checkout, "tests", "seed"), "utf8");
  return { TEST_SEED: seed.trim() };
}

/**
 * Runs all parts in parallel, because some compute while others wait. Prints the sum in the last
 * line.
 */
async function summed(selection: Selection, ...parts: (() => Promise<Result>)[]): Promise<number> {
  const assignments = Object.entries(selection).map(([name, value]) => `${name}=${value}`);
  const repeat = `to repeat this sample, run it with ${assignments.join(" ")}`;
  say(`tests: ${repeat}`);
  const { good, line } = summary(await Promise.all(parts.map((part) => part())));
  if (!good) say(`tests: ${repeat}`);
  process.stdout.write(`${line}\n`);
  return good ? 0 : 1;
}

/** `good`: no test and no command failed. */
export function summary(results: readonly Result[]): { good: boolean; line: string } {
  const { passed, failed, code } = total(results);
  return { good: failed === 0 && code === 0, line: `${passed} passed, ${failed} failed` };
}

/** Counts as one test only if it fails. */
async function verified(): Promise<Result> {
  const code = await verify();
  return { passed: 0, failed: code, code };
}

type Suite = "k0s" | "kubernetes" | "gitea" | "nixos";

/**
 * One of the lab's stand-ins against its contract. A failed suite runs once more, because it has
 * time limits and the machine may have been busy.
 */
async function contract(suite: Suite): Promise<Result> {
  const first = await contractRun(suite);
  if (first.code === 0 || CANCELLED.includes(first.code)) return first;
  say(`tests: the contract suite ${suite} failed, and runs once more`);
  const second = await contractRun(suite);
  if (second.code === 0) say(`tests: unstable, passed in the second run: contract ${suite}`);
  return second;
}

async function contractRun(suite: Suite): Promise<Result> {
  const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-contract-"));
  const output = join(scratch, "report.json");
  try {
    const command = ["lab/run", "contract", suite, "--json", output];
    const code = await handOver(command, { cwd: checkout });
    const { passed, failed } = contractCounts(output);
    return { passed, failed: Math.max(failed, code === 0 ? 0 : 1), code };
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** A suite that was killed writes no report. */
export function contractCounts(output: string): Pick<Result, "passed" | "failed"> {
  const text = existsSync(output) ? readFileSync(output, "utf8") : "";
  return text === "" ? { passed: 0, failed: 1 } : contractReport.parse(JSON.parse(text));
}

/** Exit codes of a part that was ended by SIGINT or SIGTERM. */
const CANCELLED = [130, 143];

/** Exists while tests use the lab. If a killed run has left it, the lab can be in any state. */
const inTests = join(stateDirectory, "in-tests");

/**
 * Runs all tests. Each worker has a separate lab. If the user has started a lab, it is used, and
 * gets its own site back afterwards. The other labs are created and removed. Most tests without a
 * lab start at once. The others start after the checks, because they would slow them down.
 */
async function inLabs(choice: Choice, checks: Promise<Result>): Promise<Result> {
  const more = choice.env["TEST_SOAK"] === "1" ? ["--gitea"] : [];
  const isKept = HOSTS.every((host) => isUp(host)) && !existsSync(inTests);
  const labs = labDirectories(LABS.workers).map((directory, index) => ({
    PULUMI_MICROVM_LAB_DIR: directory,
    PULUMI_MICROVM_LAB_STACK: stackOfLab(index + 1),
  }));
  const ours = isKept ? labs.slice(1) : labs;
  try {
    const left = ours.filter((one) => existsSync(one.PULUMI_MICROVM_LAB_DIR));
    if (left.length > 0) say("tests: removing labs that an earlier run has left");
    await labCommand(["down"], left);
    const checked = checks.then(({ code }) => (CANCELLED.includes(code) ? code : 0));
    const hostsUp = async (): Promise<number> => {
      const code = await labCommand(["hosts-up", ...more], labs);
      if (code === 0) writeFileSync(inTests, "");
      return code === 0 ? checked : code;
    };
    const directories = labs.map((lab) => lab.PULUMI_MICROVM_LAB_DIR).join(":");
    const env = { ...choice.env, PULUMI_MICROVM_LAB_DIRS: directories };
    const tests = [{ ...LABS, prepare: hostsUp }, { ...PROGRAMS, prepare: () => checked }, OTHERS];
    return await runTests(tests, { ...choice, env }, async () => {
      // The failure may have left something behind, and the other labs use processors.
      await labCommand(["down"], labs);
      await labCommand(["hosts-up", ...more], labs.slice(0, 1));
      writeFileSync(inTests, "");
    });
  } finally {
    await labCommand(["down"], ours);
    rmSync(inTests, { force: true });
    const [first] = labs;
    if (isKept && first !== undefined) await labCommand([], [first]);
  }
}

/** Runs a command of several labs side by side. Returns the first exit code other than 0. */
async function labCommand(words: string[], labs: NodeJS.ProcessEnv[]): Promise<number> {
  const command = ["lab/run", "lab", ...words];
  const codes = await Promise.all(
    labs.map((lab) => handOver(command, { cwd: checkout, env: { ...process.env, ...lab } })),
  );
  return codes.find((code) => code !== 0) ?? 0;
}
