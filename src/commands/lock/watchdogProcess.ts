/** The process of watchdog.ts. It reads one order per line, and ends with the last process. */
import { createInterface } from "node:readline";

/** A process to watch, a new deadline in milliseconds since the epoch, or both. */
export interface WatchdogOrder {
  pid?: number;
  deadline?: number;
}

const parseOrder: (line: string) => WatchdogOrder = JSON.parse;
const pids = new Set<number>();
let isLate = (): boolean => false;

/** Uses two clocks: the time of day can be set back, and the monotonic one stops during sleep. */
function accept({ pid, deadline }: WatchdogOrder): void {
  if (pid !== undefined) pids.add(pid);
  if (deadline === undefined) return;
  const monotonic = performance.now() + deadline - Date.now();
  isLate = () => Date.now() >= deadline || performance.now() >= monotonic;
}

/** Kills the processes if they are late. Forgets ended ones at once, because IDs are reused. */
function check(): void {
  for (const pid of pids) {
    try {
      process.kill(pid, isLate() ? "SIGKILL" : 0);
    } catch {
      pids.delete(pid);
    }
  }
  if (pids.size === 0) process.exit();
}

createInterface({ input: process.stdin })
  .on("line", (line) => accept(parseOrder(line)))
  .once("line", () => setInterval(check, 100));
