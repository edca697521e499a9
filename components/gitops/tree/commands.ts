/** The programs that read a tree: kustomize, git and sops. None of them is run by a shell. */
import { messageOf } from "../../../contract/errors";
import { isNotInstalled, outputOf } from "../../../contract/process";
import { findProgram, withoutConfiguration } from "../../evaluation/nix";

/** What the command has printed to stdout. Rejects with what it printed to stderr. */
export type Command = (
  program: string,
  args: readonly string[],
  options?: { environment?: Record<string, string> },
) => Promise<string>;

/** A command failed, or its program is not on the PATH. */
export class CommandError extends Error {}

/** Builds of kustomize may fetch bases; everything else takes less than a second. */
const DEADLINE_MS = 120_000;

export const runCommand: Command = async (program, args, { environment = {} } = {}) => {
  const env = { ...withoutConfiguration(process.env), ...environment };
  try {
    return await outputOf(program, args, { env, timeoutMs: DEADLINE_MS });
  } catch (error) {
    const remedy = `${program} is not on the PATH of the machine that runs Pulumi; install it`;
    throw new CommandError(isNotInstalled(error) ? remedy : messageOf(error));
  }
};

/** What reads a tree. Tests replace them. */
export interface Programs {
  command: Command;
  /** The build of a directory: YAML documents. */
  kustomize: Kustomize;
}

export interface Kustomize {
  (directory: string): Promise<string>;
  /** Changes with the program. Absent: its builds are not cached. */
  version?: () => Promise<string>;
}

const INSTALL = "install kubectl, or kustomize 5.7 or newer, on the machine that runs Pulumi";

/** As fluxcd/pkg kustomize_generator.go builds (Build): files may be outside of the directory. */
async function kustomize(directory: string): Promise<string> {
  const restrict = ["--load-restrictor", "LoadRestrictionsNone"];
  if (findProgram("kustomize") !== undefined) {
    return runCommand("kustomize", ["build", directory, ...restrict]);
  }
  if (findProgram("kubectl") === undefined) {
    throw new CommandError(`neither kubectl nor kustomize is on the PATH; ${INSTALL}`);
  }
  return runCommand("kubectl", ["kustomize", directory, ...restrict]);
}

/** The file alone does not tell it: a version manager has one file for all versions. */
kustomize.version = async (): Promise<string> => {
  const own = findProgram("kustomize");
  const said = await (own === undefined
    ? runCommand("kubectl", ["version", "--client"])
    : runCommand("kustomize", ["version"]));
  return JSON.stringify([own ?? findProgram("kubectl"), said]);
};

export const PROGRAMS: Programs = { command: runCommand, kustomize };
