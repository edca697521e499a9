/**
 * Kills this process and its children at a deadline, unless the deadline is extended. It is a
 * process of its own, so it also acts if this one is killed, stopped with Ctrl-Z, or hangs.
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

  /** `deadline`: milliseconds since the epoch. `pid`: the first process that it watches. */
  constructor(deadline: number, pid = process.pid) {
    const options = { output: "duplex", isDetached: true } as const;
    this.started = startProgram(process.execPath, ["-e", PROGRAM], options);
    // `isRunning` reports a failed start.
    this.started.finished.catch(() => undefined);
    this.send({ pid, deadline });
  }

  get isRunning(): boolean {
    const { pid, exitCode, signalCode } = this.started.child;
    return pid !== undefined && exitCode === null && signalCode === null;
  }

  extend(deadline: number): void {
    this.send({ deadline });
  }

  watch(pid: number): void {
    this.send({ pid });
  }

  /** Ends the watchdog, and nothing else. */
  stop(): void {
    this.started.child.kill("SIGKILL");
  }

  private send(message: { pid?: number; deadline?: number }): void {
    this.started.child.stdin?.write(`${JSON.stringify(message)}\n`);
  }
}
