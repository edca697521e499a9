/** The target of this process, which each command in its output gets: base/advice.ts. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { addTargetToCommands, fillTargetMarks } from "../../base/advice";
import type { AdviceTarget } from "../../base/advice";
import { readAdviceFile } from "../../base/adviceFile";
import { findProgram } from "../../base/programs";
import { nearestProject, ancestorDirectories } from "../../base/project";
import { shellWord } from "../../base/shell";
import { ownCommand } from "../../contract/commands";
import { injectedPassphraseFile } from "./passphrase";
import { pulumiOutsidePath } from "./programs";
import type { StackFlags, StackPlace } from "./target";

const PROGRAM = "pulumi-microvm";

let current: AdviceTarget = {};

/** Sets the stack and the directory that the commands in all later output get. */
export function setAdviceTarget(place: StackPlace): void {
  current = adviceTargetFor(place);
}

/** The files of base/adviceFile.ts that running engines append to. */
const adviceFiles = new Set<string>();
/** A line as an engine reports it -> the line with its marks. */
const engineLines = new Map<string, string>();

function readEngineLines(file: string): void {
  for (const [plain, marked] of readAdviceFile(file)) engineLines.set(plain, marked);
}

/** Follows the file of a run of Pulumi. Call the result before the file is deleted. */
export function followAdviceFile(file: string): () => void {
  adviceFiles.add(file);
  return () => {
    readEngineLines(file);
    adviceFiles.delete(file);
  };
}

/** Gives the lines that have come through an engine their marks back. */
export function restoreEngineMarks(text: string): string {
  adviceFiles.forEach(readEngineLines);
  // The longest first, because one line can be a part of another.
  const lines = [...engineLines].sort(([a], [b]) => b.length - a.length);
  return lines.reduce((all, [plain, line]) => all.replaceAll(plain, () => line), text);
}

/** Adds the stack and the directory of this process to each command, for `wrapForTerminal`. */
export const withCliTarget = (text: string): string =>
  fillTargetMarks(restoreEngineMarks(text), current);

/** Adds only the stack, for a text that is also read on other machines. */
export const addStackToCommands = (text: string): string =>
  addTargetToCommands(text, { stack: current.stack });

/** What a command needs to reach this project and stack from the user's shell. */
export function adviceTargetFor({ directory, stack, hasCwd = false }: StackPlace): AdviceTarget {
  return {
    stack: stack || undefined,
    directory: hasCwd || directory !== process.cwd() ? directory : undefined,
    program: programFor(directory),
    pulumi: pulumiOutsidePath(),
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

/** A command of ours for the same stack, as a user types it. */
export const cliCommandForStack = (flags: StackFlags, words: string): string =>
  fillTargetMarks(ownCommand(words), adviceTargetFor(flags));
