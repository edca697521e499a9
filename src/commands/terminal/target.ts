/**
 * The project and the stack of a command. A command resolves them once, and passes the stack to
 * each `pulumi` that it starts: another terminal can select another stack at any time.
 */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { nearestProject } from "../../base/project";
import { failUsage } from "./errors";

/** What the command line says. */
export interface StackPlace {
  /** The Pulumi project. */
  directory: string;
  /** Undefined: the selected stack. */
  stack?: string | undefined;
  /** Whether the user has passed -C. */
  hasCwd?: boolean;
}

/** What a command works on. */
export interface StackFlags extends StackPlace {
  /** NAME, ORGANIZATION/NAME or ORGANIZATION/PROJECT/NAME, as for `pulumi --stack`. */
  stack: string;
}

/** The name without its organization and its project, as in URNs. */
export const bareStackName = (stack: string): string => stack.replace(/^.*\//, "");

/** Finds the Pulumi project of a directory. As for Pulumi, it may be in a parent directory. */
export function findProject(directory: string): string {
  if (statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true) {
    failUsage(`there is no directory ${directory}`, "Correct -C DIRECTORY.");
  }
  return nearestProject(directory) ?? directory;
}

export function requirePulumiProject(directory: string): void {
  if (nearestProject(directory) !== undefined) return;
  failUsage(
    `there is no Pulumi.yaml in ${directory}, nor in a directory above it`,
    "Run it in your repository, or pass -C DIRECTORY.",
  );
}

/** `--stack=X`, `-sX` or `-s=X`, or the option alone. In `-rs X`, a switch comes first. */
const LONG_OPTION = /^--(?<name>stack|cwd)(?:=(?<value>.*))?$/s;
const SHORT_OPTION = /^-(?<switches>[defhjryQ]*)(?<name>[sC])(?:=?(?<value>.+))?$/s;

/**
 * Moves `--stack` and `--cwd` from the options for Pulumi into the place. Left among the options,
 * they would redirect `pulumi up`, but not the checks and the question before it.
 */
export function extractStackOptions(
  place: StackPlace,
  options: readonly string[],
): { place: StackPlace; args: string[] } {
  const words = [...options];
  const args: string[] = [];
  let { directory, stack } = place;
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const found = (LONG_OPTION.exec(word) ?? SHORT_OPTION.exec(word))?.groups;
    if (found === undefined) {
      // A message may look like an option.
      const isMessage = /^(-m|--message)$/.test(word) && words.length > 0;
      args.push(isMessage ? `--message=${words.shift() ?? ""}` : word);
      continue;
    }
    const value = found["value"] ?? words.shift() ?? failUsage(`${word} needs a value`, "Add it.");
    if (found["switches"]) args.push(`-${found["switches"]}`);
    if (found["name"]?.startsWith("s") !== true) {
      directory = findProject(resolve(place.directory, value));
    } else if (stack && stack !== value) {
      failUsage(`the command names two stacks: ${stack} and ${value}`, "Pass --stack only once.");
    } else stack = value;
  }
  return { place: { ...place, directory, stack }, args };
}
