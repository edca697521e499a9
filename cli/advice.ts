/** The target of this process, which each command in its output gets: base/advice.ts. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { withTarget } from "../base/advice";
import type { Target } from "../base/advice";
import { findProgram } from "../base/programs";
import { nearestProject, upward } from "../base/project";
import { shellWord } from "../base/shell";
import { addedPassphrase } from "./state/passphrase";
import type { Place } from "./state/target";

const PROGRAM = "pulumi-microvm";

let current: Target = {};

/** Sets the stack and the directory that the commands in all later output get. */
export function adviseFor(place: Place): void {
  current = shellTarget(place);
}

/** Adds the stack and the directory of this process to each command in the text. */
export const advice = (text: string): string => withTarget(text, current);

/** Adds only the stack, for a text that is also read on other machines. */
export const portableAdvice = (text: string): string => withTarget(text, { stack: current.stack });

/** What a command needs to reach this project and stack from the user's shell. */
export function shellTarget({ directory, stack, hasCwd = false }: Place): Target {
  return {
    stack: stack || undefined,
    directory: hasCwd || directory !== process.cwd() ? directory : undefined,
    program: programFor(directory),
    passphraseFile: addedPassphrase(),
  };
}

/** Where the package is not installed, npx would look for one of this name in the registry. */
function programFor(project: string): string | undefined {
  const installedFor = (directory: string): string | undefined =>
    upward(directory)
      .map((one) => join(one, "node_modules", ".bin", PROGRAM))
      .find((file) => existsSync(file));
  const here = process.cwd();
  const own = installedFor(project);
  if (nearestProject(here) === project) return undefined;
  if (own !== undefined) return own === installedFor(here) ? undefined : shellWord(own);
  return findProgram(PROGRAM) === undefined ? undefined : PROGRAM;
}
