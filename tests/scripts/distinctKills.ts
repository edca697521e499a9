/**
 * Finds the kill points that leave different states. Many commands change nothing, such as
 * `systemctl is-active`. A kill after such a command leaves the same files as a kill before it, so
 * the next run does the same.
 */
import { readFileSync, rmSync } from "node:fs";
import { THOROUGH, killPoints } from "../selection";
import type { Sandbox } from "./sandbox";

/** Notes the step, and the checksum and size of all names, modes and contents before it. */
const NOTE_STATE = `echo "$count $(tar --create --directory="$BOX" --sort=name --mtime=@0 \\
  --exclude=./bin --exclude=./count --exclude=./states . 2>/dev/null | cksum)" >>"$BOX/states"`;

/**
 * Runs a script to its end, and returns the steps at which to kill it. `run` returns the number of
 * its steps. A plain run gets a few. `test:lab` and the soak get one for each state.
 */
export function distinctKills(box: Sandbox, run: () => number): number[] {
  if (!THOROUGH) return killPoints(run());
  box.write("attack", NOTE_STATE);
  const steps = run();
  const lines = readFileSync(box.path("states"), "utf8").matchAll(/^(\d+) (\d+) [1-9]\d*$/gm);
  const states = new Map([...lines].map(([, step, sum]) => [Number(step), sum]));
  for (const name of ["attack", "states"]) rmSync(box.path(name));
  return killPoints(steps).filter(
    (step) => !states.has(step) || states.get(step) !== states.get(step - 1),
  );
}
