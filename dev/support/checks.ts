/** Runs linters. Each counts as one check. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { attempt, isOnPath } from "./command";
import type { CommandOptions, CommandResult } from "./command";
import { say } from "./progress";
import { total } from "./results";
import type { Result } from "./results";

const SKIPPED = new Set(["node_modules", "bin", ".git", ".site", "coverage"]);

const TIMEOUT_SECONDS = 3600;

export type Check = [program: string, ...words: string[]];
type Start = (check: Check, options: CommandOptions) => Promise<CommandResult>;

/** Runs the checks in parallel. One whose program is missing counts as skipped. */
export async function runChecks(
  checks: readonly Check[],
  root: string,
  start: Start = attempt,
): Promise<Result> {
  return total(await Promise.all(checks.map((check) => runCheck(check, root, start))));
}

async function runCheck(check: Check, root: string, start: Start): Promise<Result> {
  const [program] = check;
  if (!isOnPath(program)) {
    say(`verify: skipped: ${program} is not installed`);
    return { passed: 0, failed: 0, skipped: 1, code: 0 };
  }
  // With a larger heap for young objects, tsc and ESLint collect less garbage.
  const nodeOptions = `${process.env["NODE_OPTIONS"] ?? ""} --max-semi-space-size=64`;
  const env = { ...process.env, CGO_ENABLED: "0", NODE_OPTIONS: nodeOptions };
  const ran = await start(check, { cwd: root, env, timeoutSeconds: TIMEOUT_SECONDS });
  // nix-instantiate prints the parsed files. gofmt prints the names of unformatted files, and
  // succeeds.
  const faults = program === "nix-instantiate" ? "" : ran.stdout;
  const hasPassed = ran.code === 0 && (program !== "gofmt" || faults === "");
  return verdict(program, hasPassed, faults + ran.stderr);
}

/** The result of one check. Prints the output of a failed one. */
export function verdict(name: string, hasPassed: boolean, output: string): Result {
  if (!hasPassed) say(`verify: ${name} failed:\n${output}`);
  const causes = hasPassed ? [] : [name];
  return { passed: Number(hasPassed), failed: causes.length, causes, code: causes.length };
}

/** The source files in a directory of `root`, as paths from `root`. */
export function filesBelow(root: string, directory: string): string[] {
  return readdirSync(join(root, directory), { withFileTypes: true })
    .filter((entry) => !SKIPPED.has(entry.name))
    .flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return filesBelow(root, path);
      return entry.isFile() ? [path] : [];
    });
}
