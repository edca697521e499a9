/** `npm run test:vms`: real pods, Cilium and Ceph on two QEMU workers. */
import { runTests } from "../suites/jestRun";
import type { Tests } from "../suites/jestRun";
import { ensureSystemPackages, requireMachine } from "../install/prerequisites";
import { summed } from "../../support/results";
import { labCommand, startLabs } from "../suites/testLabs";
import { ensureWorkerFiles } from "./root";

/** lab/run has selected a lab of its own. */
const LAB = [{}];

const SCENARIOS: Tests = {
  name: "vms",
  projects: ["vms"],
  workers: 1,
  prepare: () => startLabs(LAB),
};

export async function testVms(): Promise<number> {
  await requireMachine();
  await ensureSystemPackages();
  await labCommand(["down"], LAB);
  await ensureWorkerFiles();
  return summed(runTests([SCENARIOS], { env: {} }).finally(() => labCommand(["down"], LAB)));
}
