/** The target of this process, which each command in its output gets: base/advice.ts. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { addTargetToCommands } from "../base/advice";
import type { AdviceTarget } from "../base/advice";
import { findProgram } from "../base/programs";
import { nearestProject, ancestorDirectories } from "../base/project";
import { shellWord } from "../base/shell";
import { injectedPassphraseFile } from "./state/passphrase";
import type { StackPlace } from "./state/target";

const PROGRAM = "pulumi-microvm";

let current: AdviceTarget = {};

/** Sets the stack and the directory that the commands in all later output get. */
export function setAdviceTarget(place: StackPlace): void {
  current = adviceTargetFor(place);
}

/** Adds the stack and the directory of this process to each command in the text. */
export const withCliTarget = (text: string): string => addTargetToCommands(text, current);

/** Adds only the stack, for a text that is also read on other machines. */
export const addStackToCommands = (text: string): string =>
  addTargetToCommands(text, { stack: current.stack });

/** What a command needs to reach this project and stack from the user's shell. */
export function adviceTargetFor({ directory, stack, hasCwd = false }: StackPlace): AdviceTarget {
  return {
    stack: stack || undefined,
    directory: hasCwd || directory !== process.cwd() ? directory : undefined,
    program: programFor(directory),
    passphraseFile: injectedPassphraseFile(),
  };
}

/** Where the package is not installed, npx would look for one of this name in the registry. */
function programFor(project: string): string | undefined {
  const installedFor = (directory: string): string | undefined =>
    ancestorDirectories(directory)
      .map((one) => join(one, "node_modules", ".bin", PROGRAM))
      .find((file) => existsSync(file));
  const here = process.cwd();
  const own = installedFor(project);
  if (nearestProject(here) === project) return undefined;
  if (own !== undefined) return own === installedFor(here) ? undefined : shellWord(own);
  return findProgram(PROGRAM) === undefined ? undefined : PROGRAM;
}
