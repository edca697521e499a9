/** The programs that read a tree: kustomize, git and sops. No shell parses their arguments. */
import { errorText } from "../../contract/errors";
import { gitEnvironment } from "../../base/git";
import { isProgramMissing, outputOf } from "../../base/process";
import { findProgram } from "../../base/programs";
import { TreeLimitError, TREE_LIMITS } from "./limits";

/** Runs a program, and resolves to its stdout. Rejects with its stderr. */
export type CommandRunner = (
  program: string,
  args: readonly string[],
  options?: { environment?: Record<string, string> },
) => Promise<string>;

/** A command failed, or its program is not on the PATH. */
export class CommandError extends Error {}

/** The files of the tree are wrong, so Flux fails to build them too. */
export class FluxBuildError extends CommandError {}

/** The machine lacks the program. That says nothing about the tree. */
export class MissingProgram extends CommandError {}

/** Builds of kustomize may fetch bases; everything else takes less than a second. */
const DEADLINE_MS = 120_000;

export const runCommand: CommandRunner = async (program, args, { environment = {} } = {}) => {
  const env = gitEnvironment(environment);
  try {
    return await outputOf(program, args, { env, timeoutMs: DEADLINE_MS });
  } catch (error) {
    const remedy = `${program} is not on the PATH of the machine that runs Pulumi; install it`;
    throw isProgramMissing(error) ? new MissingProgram(remedy) : new CommandError(errorText(error));
  }
};

/** What reads a tree. Tests replace them. */
export interface TreePrograms {
  command: CommandRunner;
  /** The build of a directory: YAML documents. */
  kustomize: KustomizeRunner;
}

export interface KustomizeRunner {
  /** `remote`: FILE:LINE of a remote base. Rejects with a TreeLimitError if that takes too much. */
  (directory: string, remote?: string): Promise<string>;
  /** Changes with the program. Absent: its builds are not cached. */
  version?: () => Promise<string>;
}

const INSTALL = "install kubectl, or kustomize 5.7 or newer, on the machine that runs Pulumi";

/** As fluxcd/pkg kustomize_generator.go builds (Build): files may be outside of the directory. */
async function kustomize(directory: string, remote?: string): Promise<string> {
  const [program, verb] =
    findProgram("kustomize") === undefined ? ["kubectl", "kustomize"] : ["kustomize", "build"];
  if (findProgram(program) === undefined) {
    throw new MissingProgram(`neither kubectl nor kustomize is on the PATH; ${INSTALL}`);
  }
  const args = [verb, directory, "--load-restrictor", "LoadRestrictionsNone"];
  return remote === undefined ? runCommand(program, args) : confined(remote, [program, ...args]);
}

/** The command stays in the arguments. A lower limit of the user stays in force. */
const WITH_MEMORY = 'ulimit -d "$0" 2>/dev/null; exec "$@"';
/** What the runtime of Go prints. */
const NO_MEMORY = /^(fatal error|runtime(\/cgo)?): .*(out of memory|cannot allocate|pthread_cre)/m;

/** Nothing can check the files that kustomize fetches, so the limits apply to its process. */
async function confined(remote: string, command: readonly string[]): Promise<string> {
  const startMs = Date.now();
  const kibibytes = String(TREE_LIMITS.remoteBytes / 1024);
  try {
    return await runCommand("/bin/sh", ["-c", WITH_MEMORY, kibibytes, ...command]);
  } catch (error) {
    if (NO_MEMORY.test(errorText(error))) throw new TreeLimitError("remoteBytes", remote);
    if (Date.now() - startMs < DEADLINE_MS) throw error;
    const remedy = "check its server, or copy it into the tree";
    const seconds = DEADLINE_MS / 1000;
    throw new CommandError(`${remote}: the remote base was not built in ${seconds} s; ${remedy}`);
  }
}

/** The file alone does not tell it: a version manager has one file for all versions. */
kustomize.version = async (): Promise<string> => {
  const own = findProgram("kustomize");
  const said = await (own === undefined
    ? runCommand("kubectl", ["version", "--client"])
    : runCommand("kustomize", ["version"]));
  return JSON.stringify([own ?? findProgram("kubectl"), said]);
};

export const PROGRAMS: TreePrograms = { command: runCommand, kustomize };
