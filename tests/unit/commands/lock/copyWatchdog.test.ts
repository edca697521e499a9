/** The watchdog of a lock, with real processes in place of the command and its `pulumi`. */
import { startProgram } from "../../../../src/base/process";
import { LockWatchdog } from "../../../../src/commands/lock/watchdog";

const sleep = (seconds: number) => startProgram("sleep", [String(seconds)]);

test("it kills a stopped command, and a child that has survived the command", async () => {
  const stopped = sleep(30);
  const killed = sleep(30);
  const child = sleep(30);
  const deadline = Date.now() + 1_000;
  const watchdog = new LockWatchdog(deadline, killed.child.pid);
  for (const one of [stopped, child]) watchdog.watch(one.child.pid ?? NaN);
  stopped.child.kill("SIGSTOP");
  killed.child.kill("SIGKILL");
  const ended = await Promise.all([stopped.finished, child.finished]);
  expect(ended.map(({ signal }) => signal)).toEqual(["SIGKILL", "SIGKILL"]);
  expect(Date.now()).toBeGreaterThanOrEqual(deadline - 50);
  watchdog.stop();
});

test.each(["extend", "stop"] as const)("after %s, the command ends by itself", async (method) => {
  const command = sleep(3);
  const watchdog = new LockWatchdog(Date.now() + 1_000, command.child.pid);
  watchdog[method](Date.now() + 60_000);
  expect((await command.finished).code).toBe(0);
  watchdog.stop();
});
