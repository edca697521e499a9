/** The share of the processors that a session gets. */
import { writeFileSync } from "node:fs";
import { unlessThrown } from "../../../src/contract/errors";

const NICE = { normal: "0", lowest: "19" };

/**
 * Sets the priority of a process's session. Linux shares processors between sessions first,
 * whatever `nice` says. Does nothing if the process has ended, or if the kernel has no such groups.
 */
export function setSessionPriority(pid: number, priority: keyof typeof NICE): void {
  unlessThrown(() => writeFileSync(`/proc/${pid}/autogroup`, NICE[priority]));
}
