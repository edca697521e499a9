/** Tells whether a process of this machine still runs, before its locks or files are removed. */
import { existsSync } from "node:fs";
import { nodeErrorCode } from "../contract/errors";
import { tryReadFile } from "./files";

/**
 * Whether the process runs. PIDs are reused, so pass its `processStartTicks` if that is known. A
 * zombie has ended: in a container without an init process, a killed process stays one.
 */
export function isProcessAlive(pid: number, start?: string): boolean {
  if (existsSync("/proc/self/stat")) {
    const status = statusOf(pid);
    if (status === undefined || status.state === "Z") return false;
    return start === undefined || status.start === start;
  }
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return nodeErrorCode(error) !== "ESRCH";
  }
}

/** Start time in clock ticks since the boot. Undefined without the process, or without /proc. */
export const processStartTicks = (pid: number): string | undefined => statusOf(pid)?.start;

/** Linux has 100 clock ticks a second on all platforms that Node supports. */
const TICK_MS = 10;

/**
 * When the parent process started, in milliseconds since the epoch. Without /proc, it is the start
 * of this process.
 */
export function parentStartMs(): number {
  const ticks = Number(processStartTicks(process.pid)) - Number(processStartTicks(process.ppid));
  return performance.timeOrigin - (Number.isNaN(ticks) ? 0 : (ticks + 1) * TICK_MS);
}

/** Fields 3 and 22 of proc_pid_stat(5). The name before them can contain any character. */
function statusOf(pid: number) {
  const text = tryReadFile(`/proc/${pid}/stat`);
  const fields = text?.slice(text.lastIndexOf(")") + 2).split(" ");
  return fields && { state: fields[0], start: fields[19] };
}
