/**
 * Kills this process and its children at a deadline, unless the deadline is extended. It is a
 * process of its own, so it also acts if this one is killed, stopped with Ctrl-Z, or hangs.
 *
 * Other commands take over a lock that is no longer renewed (lock.ts). That is safe because the
 * watchdog has killed its owner by then.
 */
import { startProgram } from "../../base/process";
import type { Started } from "../../base/process";

/**
 * Reads one JSON object per line. It checks two clocks: the time of day can be set back, and the
 * monotonic clock stands still while the machine sleeps. It forgets ended processes at once,
 * because their IDs are reused, and it ends with the last one.
 */
const PROGRAM = `
const pids = new Set();
let isLate = () => false;
const send = (pid, signal) => {
  try { process.kill(pid, signal); } catch { pids.delete(pid); }
};
require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const { pid, deadline } = JSON.parse(line);
  if (pid !== undefined) pids.add(pid);
  if (deadline === undefined) return;
  const monotonic = performance.now() + deadline - Date.now();
  isLate = () => Date.now() >= deadline || performance.now() >= monotonic;
}).once("line", () => setInterval(() => {
  for (const pid of pids) send(pid, isLate() ? "SIGKILL" : 0);
  if (pids.size === 0) process.exit();
}, 100));
`;

export class Watchdog {
  private readonly started: Started;

  /**
   * Starts the watchdog's process, detached so that signals of the terminal miss it. `deadline`:
   * milliseconds since the epoch. `pid`: the first process that it watches.
   */
  constructor(deadline: number, pid = process.pid) {
    const options = { output: "duplex", isDetached: true } as const;
    this.started = startProgram(process.execPath, ["-e", PROGRAM], options);
    // `isRunning` reports a failed start.
    this.started.finished.catch(() => undefined);
    this.send({ pid, deadline });
  }

  /** Whether the watchdog has started and not ended. Without it, a lock is not safe. */
  get isRunning(): boolean {
    const { pid, exitCode, signalCode } = this.started.child;
    return pid !== undefined && exitCode === null && signalCode === null;
  }

  /** Moves the deadline, after the lock was renewed. */
  extend(deadline: number): void {
    this.send({ deadline });
  }

  /** Adds a child process to those that are killed at the deadline. */
  watch(pid: number): void {
    this.send({ pid });
  }

  /** Ends the watchdog when the lock is released. The watched processes keep running. */
  stop(): void {
    this.started.child.kill("SIGKILL");
  }

  /** Passes a process or a deadline to `PROGRAM`, as one line of JSON. */
  private send(message: { pid?: number; deadline?: number }): void {
    this.started.child.stdin?.write(`${JSON.stringify(message)}\n`);
  }
}
