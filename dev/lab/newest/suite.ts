/** `npm run test:newest`: a user's first day, and what parses a program's text, with new tools. */
import { delimiter, join } from "node:path";
import { CANCELLED, isOnPath } from "../../support/command";
import { runTests } from "../suites/jestRun";
import type { Tests } from "../suites/jestRun";
import { newestDirectory } from "../paths";
import { ensureSystemPackages, requireMachine } from "../install/prerequisites";
import { say } from "../../support/progress";
import { contract } from "../suites/suite";
import { summed } from "../../support/results";
import { labCommand, startLabs } from "../suites/testLabs";
import { installNewest, versionLines } from "./tools";

/** lab/run has selected a lab of its own, whose hosts have the new programs too. */
const LAB = [{}];

const filesOf = (...patterns: string[]): string[] => ["--testPathPatterns", ...patterns];

const SCENARIOS: Tests = {
  name: "newest-lab",
  projects: ["lab"],
  workers: 1,
  options: filesOf(
    "lab/vms/closures",
    "lab/guides/firstWeek",
    "lab/gitops/bootstrap",
    "lab/networks/natAndIpv6",
    "lab/pods/images",
  ),
  prepare: () => startLabs(LAB),
};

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
  say(versions);
  const plugin = contract("kubernetes", "--official");
  if (CANCELLED.includes((await plugin).code)) return summed(plugin);
  const tests = runTests([SCENARIOS, PARSERS], { env: { TEST_SOAK: "1" } }).finally(async () => {
    await labCommand(["down"], LAB);
    say(versions);
  });
  return summed(plugin, tests);
}
