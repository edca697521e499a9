/**
 * The one way to run Git in a repository of the user, with the user's configuration.
 * clients/git/gitProcess.ts works in a private repository instead, without that configuration.
 */
import { isProgramMissing, outputOf, runProgram } from "./process";
import type { Finished, ProgramOptions } from "./process";
import { withoutPulumiConfig } from "./programs";

/** Git sets them for its hooks. They are wrong for a submodule, and for another repository. */
const OF_HOOKS = ["GIT_DIR", "GIT_INDEX_FILE", "GIT_WORK_TREE"];
/** A push ignores `git replace`. The user's setting could overrule `--no-replace-objects`. */
export const AS_PUSHED = ["-c", "core.useReplaceRefs=false"];
const QUERY_MS = 30_000;

/** The environment of Git, and of programs that start it. It lacks the stack's secrets. */
export function gitEnvironment(added: Record<string, string> = {}): NodeJS.ProcessEnv {
  const inherited = Object.entries(withoutPulumiConfig(process.env));
  const kept = inherited.filter(([name]) => !OF_HOOKS.includes(name));
  // Grafts change the history only in this clone.
  return { ...Object.fromEntries(kept), GIT_GRAFT_FILE: "", ...added };
}

/** The program and its arguments. A read takes no lock, which would disturb the user's own Git. */
export function gitCommand(directory: string, args: readonly string[]): [string, string[]] {
  return ["git", ["--no-optional-locks", "-C", directory, ...args]];
}

/** Like `gitCommand`, for a command that must see the objects as a push sends them. */
export function gitObjectCommand(directory: string, args: readonly string[]): [string, string[]] {
  return gitCommand(directory, [...AS_PUSHED, ...args]);
}

/** Runs Git in the directory. Any exit code is a result. Rejects if Git is not installed. */
export function runGit(
  directory: string,
  args: readonly string[],
  options: Pick<ProgramOptions, "env" | "timeoutMs"> = {},
): Promise<Finished> {
  return runProgram(...gitCommand(directory, args), { env: gitEnvironment(), ...options });
}

/** Runs Git, and returns its output. Rejects if Git fails, with its standard error. */
export function gitOutput(
  directory: string,
  args: readonly string[],
  options: Pick<ProgramOptions, "env"> = {},
): Promise<string> {
  return outputOf(...gitCommand(directory, args), { env: gitEnvironment(), ...options });
}

/** The trimmed output of Git, which fetches nothing. Undefined if it fails, or is not installed. */
export async function tryGit(directory: string, ...args: string[]): Promise<string | undefined> {
  const env = gitEnvironment({ GIT_NO_LAZY_FETCH: "1" });
  try {
    const options = { env, timeoutMs: QUERY_MS };
    const { code, stdout } = await runGit(directory, [...AS_PUSHED, ...args], options);
    return code === 0 ? stdout.trim() : undefined;
  } catch (error) {
    if (isProgramMissing(error)) return undefined;
    throw error;
  }
}
