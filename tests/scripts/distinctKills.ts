/**
 * Finds the kill points that leave different states. Many commands change nothing, such as
 * `systemctl is-active`. A kill after such a command leaves the same files as a kill before it, so
 * the next run does the same.
 */
import { readFileSync, rmSync } from "node:fs";
import { stepsUpTo } from "../sample";
import { SOAK, THOROUGH, killPoints, spread } from "../selection";
import type { Sandbox } from "./sandbox";
import type { TwoHosts } from "./twoHosts";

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
  return takeDistinctSteps(box, run());
}

/**
 * The same for the scripts that `work` runs on two hosts. The result gives the commands at which to
 * kill a script, by its name: `count` of them, or in the soak one for each state.
 */
export async function distinctKillsOnHosts(
  hosts: TwoHosts,
  work: () => Promise<unknown>,
  count: number,
): Promise<(script: string) => number[]> {
  const points = new Map<string, number[]>();
  hosts.watch = (script, box) => {
    if (SOAK) box.write("attack", NOTE_STATE);
    return (last) => {
      points.set(
        script,
        SOAK ? takeDistinctSteps(box, last) : spread(stepsUpTo(last), count, false),
      );
    };
  };
  await work().finally(() => (hosts.watch = undefined));
  return (script) => points.get(script) ?? [];
}

/** Of the steps 1 to `last`, those before which NOTE_STATE has seen a change. */
function takeDistinctSteps(box: Sandbox, last: number): number[] {
  const noted = last === 0 ? "" : readFileSync(box.path("states"), "utf8");
  const lines = noted.matchAll(/^(\d+) (\d+) [1-9]\d*$/gm);
  const states = new Map([...lines].map(([, step, sum]) => [Number(step), sum]));
  for (const name of ["attack", "states"]) rmSync(box.path(name), { force: true });
  return stepsUpTo(last).filter(
    (step) => !states.has(step) || states.get(step) !== states.get(step - 1),
  );
}
