/** `lab/run test | test-lab | soak`: runs checks or tests, and prints their sum. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { errorText } from "../../../src/contract/errors";
import { CANCELLED, attempt, handOver } from "../../support/command";
import { ADD_ONS, ensureAddOn, ensureK0s } from "../kubernetes/ensure";
import { isUp } from "../machines/hosts";
import { runTests } from "./jestRun";
import { summed, total } from "../../support/results";
import type { Choice, Tests } from "./jestRun";
import type { Result } from "../../support/results";
import { HOSTS } from "../machines/network";
import { checkout, labDirectories, labNameFor, stackOfLab, stateDirectory } from "../paths";
import { ensureSystemPackages, requireMachine } from "../install/prerequisites";
import { ensureBackupPrograms } from "../pods/backups";
import { ensurePodPrograms } from "../pods/programs";
import { say } from "../../support/progress";
import { SCENARIOS_IN_CI } from "./scenarios";
import { SLOW_FILES } from "./slowFiles";
import { chooseSeed, passedIn, soakRecord } from "./soakRecord";
import { labCommand, startLabs } from "./testLabs";
import type { Lab } from "./testLabs";
import { ensureTools } from "../../support/systemTools";
import { verifyNixAndGo } from "./nixAndGo";

/** The files in which a soak run differs from the other runs. */
const SELECTED = ["--findRelatedTests", "tests/selection.ts"];

/** What `lab/run contract --json` writes. */
const contractReport = z.object({ passed: z.number(), failed: z.number() });

/** A worker keeps memory from each file, which slows down its garbage collection and its forks. */
const memoryLimit = (megabytes: number): string => `--workerIdleMemoryLimit=${megabytes}MB`;

/** These tests require neither the lab nor Nix. Each worker compiles the code for itself. */
const QUICK: Tests = {
  name: "quick",
  projects: ["unit", "scripts"],
  workers: 4,
  isTuned: true,
  options: [memoryLimit(600), "--testPathIgnorePatterns", ...SLOW_FILES],
};

/** The files that QUICK leaves out, without the tests that GUARDS runs at every step. */
const SLOW: Tests = {
  ...QUICK,
  name: "slow",
  options: ["--testNamePattern=^(?![^]*guards data)", "--runTestsByPath", ...SLOW_FILES],
};

/** The provider and the program as processes. They require no lab either, but take minutes. */
const PROCESSES: Tests = {
  name: "processes",
  projects: ["grpc", "sdk"],
  workers: 6,
  options: [memoryLimit(250)],
};

/** One lab each. Three occupy two processors. */
const LABS: Tests = { name: "lab", projects: ["lab"], workers: 3 };

/** Two are enough, because the drill takes longer than all other scenarios together. */
const LABS_IN_CI: Tests = {
  ...LABS,
  workers: 2,
  options: ["--runTestsByPath", ...SCENARIOS_IN_CI],
};

/** QUICK with the slow files, and PROCESSES, as the soak runs them beside the contract suites. */
const OTHERS: readonly Tests[] = [
  { ...QUICK, name: "others", workers: 2, options: [memoryLimit(600)] },
  { ...PROCESSES, workers: 1 },
];

/** They use programs that the lab builds. They often wait, so two run at once. */
const PROGRAMS: Tests = { name: "programs", projects: ["kube", "nix", "ssh"], workers: 2 };

/** The script tests with GUARD of tests/selection.ts in their titles. */
const GUARDS: Tests = {
  name: "guards",
  projects: ["scripts"],
  workers: 3,
  isTuned: true,
  options: ["--testNamePattern=guards data", ...SELECTED],
};

/** `npm test`: unit tests, and scripts in a sandbox. */
export async function testDefault(): Promise<number> {
  await ensureTools();
  const launcher = await namespace();
  return summed(runTests([{ ...QUICK, launcher, isQuiet: true }], { env: {} }));
}

/** Script tests mount file systems. An ordinary user can do that in a user namespace. */
async function namespace(): Promise<string[]> {
  if (process.getuid?.() === 0) return [];
  const unshare = ["unshare", "--map-root-user", "--mount"];
  return (await attempt([...unshare, "true"])).code === 0 ? unshare : [];
}

/** `npm run test:lab`: slow files, gRPC, Nix, Go, the lab, and the guards. */
export async function testLab(): Promise<number> {
  await requireMachine();
  await ensureSystemPackages();
  await ensureTools();
  const slow = runByTitle(SLOW);
  if (CANCELLED.includes((await slow).code)) return summed(slow);
  const processes = runTests([PROCESSES], { env: {} });
  if (CANCELLED.includes((await processes).code)) return summed(slow, processes);
  // Before the labs: their scripts look at each process, and a cluster works also while it waits.
  const guards = runByTitle(GUARDS, { TEST_GUARDS: "1" });
  if (CANCELLED.includes((await guards).code)) return summed(slow, processes, guards);
  const checks = verifyNixAndGo().then(withPrograms);
  // This suite also evaluates our NixOS modules.
  const nixos = after(checks).then((ended) => (ended.code === 0 ? contract("nixos") : ended));
  return summed(slow, processes, checks, nixos, guards, inLabs({ env: {} }, checks));
}

/** Runs tests that a pattern selects. Jest reports the tests with other titles as skipped. */
async function runByTitle(tests: Tests, env: Choice["env"] = {}): Promise<Result> {
  return { ...(await runTests([tests], { env: { ...env, TEST_SKIP_NONE: "1" } })), skipped: 0 };
}

/**
 * `npm run test:soak`: all scenarios, more rows of the tables, and longer runs of the models. An
 * interrupted run continues, unless MODEL_SEED or TEST_SEED asks for other rows. `words`:
 * `--shard=2/6` for a part of the files, and paths for only the files whose path contains one.
 */
export async function testSoak(words: readonly string[]): Promise<number> {
  const shard = words.filter((word) => /^--shard=\d+\/\d+$/.test(word));
  const paths = words.filter((word) => !shard.includes(word));
  // With `-t`, a file would be recorded as passed although most of its tests did not run.
  if (paths.some((path) => path.startsWith("-"))) {
    throw new Error("soak takes paths and --shard=N/COUNT, no other options");
  }
  await requireMachine();
  await ensureSystemPackages();
  await ensureTools();
  const record = await soakRecord();
  const seed = chooseSeed(record, process.env);
  const passed = passedIn(record);
  if (passed > 0) say(`tests: ${passed} have passed in an earlier run of this commit`);
  say(`tests: to repeat the samples and the sequences of the models, set MODEL_SEED=${seed}`);
  const chosen = paths.length === 0 ? SELECTED : ["--testPathPatterns", ...paths];
  const choice = {
    env: { TEST_SOAK: "1", MODEL_SEED: seed, SOAK_RECORD: record },
    files: ["--passWithNoTests", ...shard, ...chosen],
  };
  const isFirst = paths.length === 0 && shard.every((word) => word.startsWith("--shard=1/"));
  // The record counts what passes in them.
  const others = runTests(OTHERS, choice).then((ended) => ({ ...ended, passed: 0, skipped: 0 }));
  // All end before the scenarios begin: a cluster that waits for a processor works all the time.
  const checks = Promise.all([
    others,
    ...(isFirst ? [verifyNixAndGo(true), allContracts()] : []),
  ]).then(total);
  const result = await inLabs(choice, checks);
  // Jest reports the rows that passed in an earlier run as skipped.
  const code = await summed(
    checks,
    Promise.resolve({ ...result, passed: passedIn(record), skipped: 0 }),
  );
  if (code === 0 && words.length === 0) rmSync(record, { force: true });
  return code;
}

/** Waits for the last builds. Beside them, the scenarios would reach their time limits. */
async function withPrograms(checks: Result): Promise<Result> {
  if (CANCELLED.includes(checks.code)) return checks;
  try {
    await ensureK0s();
    for (const addOn of ADD_ONS) await ensureAddOn(addOn);
    await ensureBackupPrograms();
    await ensurePodPrograms();
    return checks;
  } catch (error) {
    return total([checks, { passed: 0, failed: 1, causes: [errorText(error)], code: 1 }]);
  }
}

async function allContracts(): Promise<Result> {
  const results: Result[] = [];
  for (const suite of ["k0s", "kubernetes", "gitea", "nixos"] as const) {
    if (results.some(({ code }) => CANCELLED.includes(code))) break;
    results.push(await contract(suite));
  }
  return total(results);
}

/** Waits for checks. The result keeps later tests from starting only if the user has cancelled. */
const after = (checks: Promise<Result>): Promise<Result> =>
  checks.then(({ code }) =>
    total(CANCELLED.includes(code) ? [{ passed: 0, failed: 1, code }] : []),
  );

type Suite = "k0s" | "kubernetes" | "gitea" | "nixos";

/**
 * One of the lab's stand-ins against its contract. A failed suite runs once more, because it has
 * time limits and the machine may have been busy.
 */
export async function contract(suite: Suite, ...options: string[]): Promise<Result> {
  const first = await contractRun(suite, options);
  if (first.code === 0 || CANCELLED.includes(first.code)) return first;
  say(`tests: the contract suite ${suite} failed, and runs once more`);
  return { ...(await contractRun(suite, options)), repeated: [`contract ${suite}`] };
}

async function contractRun(suite: Suite, options: readonly string[]): Promise<Result> {
  const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-contract-"));
  const output = join(scratch, "report.json");
  try {
    const command = ["dev/lab/run", "contract", suite, ...options, "--json", output];
    const code = await handOver(command, { cwd: checkout });
    const { passed, failed } = contractCounts(output);
    const causes = code === 0 ? [] : [`contract ${suite}`];
    return { passed, failed: Math.max(failed, causes.length), causes, code };
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** A suite that was killed writes no report. */
export function contractCounts(output: string): Pick<Result, "passed" | "failed"> {
  const text = existsSync(output) ? readFileSync(output, "utf8") : "";
  return text === "" ? { passed: 0, failed: 1 } : contractReport.parse(JSON.parse(text));
}

/** Exists while tests use the lab. If a killed run has left it, the lab can be in any state. */
const inTests = join(stateDirectory, "in-tests");

/**
 * Runs the tests. Each worker has a separate lab. If the user has started a lab, it is used, and
 * gets its own site back afterwards. The other labs are created and removed. The tests start after
 * `checks`, which they would slow down.
 */
async function inLabs(choice: Choice, checks: Promise<Result>): Promise<Result> {
  const scenarios = choice.env["TEST_SOAK"] === "1" ? LABS : LABS_IN_CI;
  const isKept = HOSTS.every((host) => isUp(host)) && !existsSync(inTests);
  const all = labDirectories(LABS.workers).map((directory, index) => ({
    PULUMI_MICROVM_LAB_DIR: directory,
    PULUMI_MICROVM_LAB_STACK: stackOfLab(index + 1),
  }));
  const labs = all.slice(0, scenarios.workers);
  const ours = isKept ? all.slice(1) : all;
  try {
    const left = ours.filter((one) => existsSync(one.PULUMI_MICROVM_LAB_DIR));
    if (left.length > 0) say("tests: removing labs that an earlier run has left");
    await labCommand(["down"], left);
    const hostsUp = async (): Promise<Result> => {
      const started = await startForTests(labs);
      return started.code === 0 ? total([started, await after(checks)]) : started;
    };
    const directories = labs.map((lab) => lab.PULUMI_MICROVM_LAB_DIR);
    const env = {
      ...choice.env,
      PULUMI_MICROVM_LAB_DIRS: directories.join(":"),
      TEST_LAB_NAMES: directories.map(labNameFor).join(" "),
    };
    const tests = [
      { ...scenarios, prepare: hostsUp, cleanUp: () => labCommand(["down"], ours) },
      { ...PROGRAMS, prepare: () => after(checks) },
    ];
    return await runTests(tests, { ...choice, env }, async () => {
      // The failure may have left something behind, and the other labs use processors.
      await labCommand(["down"], labs);
      return startForTests(labs.slice(0, 1));
    });
  } finally {
    await labCommand(["down"], ours);
    rmSync(inTests, { force: true });
    const [first] = labs;
    if (isKept && first !== undefined) {
      await labCommand(["reset"], [first]);
      await labCommand([], [first]);
    }
  }
}

async function startForTests(labs: readonly Lab[]): Promise<Result> {
  const started = await startLabs(labs);
  if (started.code === 0) writeFileSync(inTests, "");
  return started;
}
