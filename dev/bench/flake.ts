/** A copy of the lab's flake with another runner, which starts less than a VM. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { labSource, stateDirectory } from "../lab/paths";

/** Makes the copy and returns its directory. `change` returns the new text of the runner. */
export function copyLabFlake(change: (runner: string) => string): string {
  const flake = join(stateDirectory, "bench", "flake");
  rmSync(flake, { recursive: true, force: true });
  mkdirSync(flake, { recursive: true });
  cpSync(join(labSource, "flake"), flake, { recursive: true });
  const runner = join(flake, "scripts", "microvm-run.sh");
  writeFileSync(runner, change(readFileSync(runner, "utf8")));
  return flake;
}
