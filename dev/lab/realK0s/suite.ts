/** `npm run test:k0s -- PATH`: the main job and a recovery with a real k0s. */
import { summed } from "../../support/results";
import { ensureSystemPackages, requireMachine } from "../install/prerequisites";
import { runTests } from "../suites/jestRun";
import type { Tests } from "../suites/jestRun";
import { labCommand, startLabs } from "../suites/testLabs";
import { inspectBinary } from "./binary";
import { ensureRealK0s } from "./ensure";

/** lab/run has selected a lab of its own. */
const LAB = [{}];

const SCENARIOS: Tests = {
  name: "real-k0s",
  projects: ["realK0s"],
  workers: 1,
  prepare: () => startLabs(LAB),
};

export async function testRealK0s([path, ...more]: string[]): Promise<number> {
  if (path === undefined || more.length > 0) throw new Error("usage: npm run test:k0s -- PATH");
  await requireMachine();
  const binary = await inspectBinary(path);
  await ensureSystemPackages();
  await labCommand(["down"], LAB);
  // The first build of Kubernetes takes longer than a test may.
  await ensureRealK0s(binary);
  const env = { TEST_K0S: binary.path };
  return summed(runTests([SCENARIOS], { env }).finally(() => labCommand(["down"], LAB)));
}
