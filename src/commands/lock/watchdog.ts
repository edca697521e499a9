/**
 * Kills this process and its children at a deadline, unless the deadline is extended. It is a
 * process of its own, so it also acts if this one is killed, stopped with Ctrl-Z, or hangs.
 *
 * Other commands take over a lock that is no longer renewed (lock.ts). That is safe because the
 * watchdog has killed its owner by then.
 */
import { binModulePath } from "../../base/packageFiles";
import { startProgram } from "../../base/process";
import type { StartedProgram } from "../../base/process";
import type { WatchdogOrder } from "./watchdogProcess";

export class LockWatchdog {
  private readonly started: StartedProgram;

  /**
   * Starts the watchdog's process, detached so that signals of the terminal miss it. `deadline`:
   * milliseconds since the epoch. `pid`: the first process that it watches.
   */
  constructor(deadline: number, pid = process.pid) {
    const options = { output: "duplex", isDetached: true } as const;
    const script = binModulePath("src/commands/lock/watchdogProcess");
    this.started = startProgram(process.execPath, [script], options);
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

  /** Passes a process or a deadline to the watchdog's process, as one line of JSON. */
  private send(order: WatchdogOrder): void {
    this.started.child.stdin?.write(`${JSON.stringify(order)}\n`);
  }
}
