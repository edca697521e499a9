/**
 * The process that downloads and builds the lab's programs, one after another, in the order in
 * which they are needed. So Go compiles a package that several programs share only once.
 *
 *   node queue.js [required | older]
 *
 * It must lead a session of its own, in which it uses only processor time that is idle.
 */
import { writeFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { ifPossible, messageOf } from "../../contract/errors";
import { say } from "../../support/progress";
import { ADD_ONS, ensureAddOn, ensureK0s } from "../kubernetes/ensure";
import { ensureEngine } from "./engine";

/** Linux shares processors between sessions first, so the session needs the low priority too. */
function yieldToOthers(): void {
  const lowest = constants.priority.PRIORITY_LOW;
  setPriority(lowest);
  // The file is missing if the kernel does not group by sessions.
  ifPossible(() => writeFileSync("/proc/self/autogroup", String(lowest)));
}

async function makeAll(): Promise<void> {
  // The compilers are in this process group, and end with it.
  process.once("SIGTERM", () => process.kill(-process.pid, "SIGKILL"));
  yieldToOthers();
  await ensureEngine();
  await ensureK0s(process.argv[2] === "older" ? "older" : "required");
  for (const addOn of ADD_ONS) await ensureAddOn(addOn);
}

makeAll().catch((error: unknown) => {
  say(`lab: ${messageOf(error)}`);
  process.exitCode = 1;
});
