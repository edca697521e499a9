/**
 * The process that downloads and builds the lab's programs, one after another, in the order in
 * which they are needed. So Go compiles a package that several programs share only once.
 *
 *   node queue.js required | older | tests
 *
 * `tests` is the required edition, and the programs that only tests wait for.
 * It must lead a session of its own, in which it uses only processor time that is idle.
 */
import { constants, setPriority } from "node:os";
import { errorText } from "../../../src/contract/errors";
import { say } from "../../support/progress";
import { ADD_ONS, ensureAddOn, ensureK0s } from "../kubernetes/ensure";
import { ensureBackupPrograms } from "../pods/backups";
import { ensurePodPrograms } from "../pods/programs";
import { ensureEngine } from "./engine";
import { setSessionPriority } from "./priority";

async function makeAll(): Promise<void> {
  // The compilers are in this process group, and end with it.
  process.once("SIGTERM", () => process.kill(-process.pid, "SIGKILL"));
  setPriority(constants.priority.PRIORITY_LOW);
  setSessionPriority(process.pid, "lowest");
  await ensureEngine();
  await ensureK0s(process.argv[2] === "older" ? "older" : "required");
  for (const addOn of ADD_ONS) await ensureAddOn(addOn);
  if (process.argv[2] !== "tests") return;
  await ensureBackupPrograms();
  await ensurePodPrograms();
}

makeAll().catch((error: unknown) => {
  say(`lab: ${errorText(error)}`);
  process.exitCode = 1;
});
