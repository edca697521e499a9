/** `npm run test:vms`: real pods, Cilium and Ceph on two QEMU workers. */
import { runTests } from "../jestRun";
import type { Tests } from "../jestRun";
import { ensureSystemPackages, requireMachine } from "../prerequisites";
import { summed } from "../suite";
import { labCommand, startLabs } from "../testLabs";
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
