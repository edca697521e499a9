/**
 * `npm run test:newest` and `test:oldest`: a user's first day, and what depends on the version of a
 * program, with other tools than the usual ones.
 */
import { delimiter, join } from "node:path";
import { CANCELLED, isOnPath } from "../../support/command";
import { runTests } from "../suites/jestRun";
import type { Tests } from "../suites/jestRun";
import { newestDirectory } from "../paths";
import { ensureSystemPackages, requireMachine } from "../install/prerequisites";
import { say } from "../../support/progress";
import { OLDEST_VERSIONS, isOldestRun } from "../versions";
import { contract } from "../suites/suite";
import { summed, type Result } from "../../support/results";
import { labCommand, startLabs } from "../suites/testLabs";
import { installNewest, versionLines } from "./newest";

/** lab/run has selected a lab of its own, whose hosts have these programs too. */
const LAB = [{}];

const filesOf = (...patterns: string[]): string[] => ["--testPathPatterns", ...patterns];

/** The first day, and `more` scenarios. */
const scenarios = (name: string, ...more: string[]): Tests => ({
  name,
  projects: ["lab"],
  workers: 1,
  options: filesOf("lab/guides/firstWeek", "lab/gitops/bootstrap", ...more),
  prepare: () => startLabs(LAB),
});

const NEWEST_SCENARIOS = scenarios(
  "newest-lab",
  "lab/vms/closures",
  "lab/networks/natAndIpv6",
  "lab/pods/images",
);

/** They run the real OpenSSH, Nix, Helm, Git or SDK. */
const PARSERS: Tests = {
  name: "newest-parsers",
  projects: ["ssh", "nix", "kube", "unit", "sdk"],
  workers: 1,
  options: filesOf(
    "tests/ssh/",
    "tests/nix/(batches|build|evaluation(|Fallbacks|Habits|Keys|Reads|Source)|flake)\\.",
    "tests/kube/(faults|seed)\\.",
    "/(gitSeed|gitops/repository|gitops/submodules|init/gitops)\\.test",
    "/(components/cluster|components/project|sdkDiagnostics|failingProgram|loading)\\.test",
  ),
};

/** All code that a test can run without a host, for Node. Then the engine, Helm and Flux. */
const OLDEST_PROGRAMS: Tests = {
  name: "oldest-programs",
  projects: ["unit", "grpc", "kube"],
  workers: 1,
  options: filesOf(
    "tests/(unit|grpc)/",
    "tests/kube/(engineBackend|engineText|faults|forecast|seed)\\.",
  ),
};

/** Prints the versions before and after the tests, and removes the lab. */
function runWith(versions: string, tests: readonly Tests[]): Promise<Result> {
  say(versions);
  return runTests(tests, { env: { TEST_SOAK: "1" } }).finally(async () => {
    await labCommand(["down"], LAB);
    say(versions);
  });
}

export async function testOldest(): Promise<number> {
  if (!isOldestRun) throw new Error("start it with: npm run test:oldest");
  await requireMachine();
  await ensureSystemPackages();
  await labCommand(["down"], LAB);
  const versions = Object.entries(OLDEST_VERSIONS).map((entry) => entry.join(": "));
  const tests = [scenarios("oldest-lab", "lab/pulumi/guards"), OLDEST_PROGRAMS];
  return summed(runWith(versions.join("\n"), tests));
}

export async function testNewest(): Promise<number> {
  if (newestDirectory === undefined) throw new Error("start it with: npm run test:newest");
  await requireMachine();
  const missing = ["go", "micromamba"].filter((program) => !isOnPath(program));
  if (missing.length > 0) throw new Error(`test:newest needs ${missing.join(" and ")} on PATH`);
  await ensureSystemPackages();
  await labCommand(["down"], LAB);
  await installNewest(newestDirectory);
  process.env["PATH"] = [join(newestDirectory, "bin"), process.env["PATH"]].join(delimiter);
  const versions = (await versionLines(newestDirectory)).join("\n");
  const plugin = contract("kubernetes", "--official");
  if (CANCELLED.includes((await plugin).code)) return summed(plugin);
  return summed(plugin, runWith(versions, [NEWEST_SCENARIOS, PARSERS]));
}
