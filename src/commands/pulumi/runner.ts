/** The only place that starts the program `pulumi`. engine.ts builds on it. */
import type { ChildProcess } from "node:child_process";
import type { z } from "zod";
import { startProgram } from "../../base/process";
import type { ProgramOptions, StartedProgram } from "../../base/process";
import { pulumiCommand } from "../../contract/commands";
import { fromJson } from "../../contract/json";
import { CliError, EXIT } from "../terminal/errors";
import { stateAccessRemedy } from "./access";

export interface PulumiTarget {
  directory: string;
  /** Absent for a command that takes no stack, such as `login`. */
  stack?: string | undefined;
}

export type OnPulumiStart = (child: ChildProcess) => void;

export interface PulumiOptions extends Pick<ProgramOptions, "input" | "output" | "isDetached"> {
  /** Further options. They come last, so they override ours. */
  args?: readonly string[];
  /** Added to the environment of this process. */
  env?: NodeJS.ProcessEnv;
  /** Gets Pulumi's process as soon as it has started. */
  onStart?: OnPulumiStart | undefined;
}

/** SIGHUP would kill Pulumi and leave its lock, so the caller cancels it: see `forwardSignals`. */
export function startPulumi(
  { directory, stack }: PulumiTarget,
  words: readonly string[],
  { args = [], env, onStart, ...options }: PulumiOptions = {},
): StartedProgram {
  const selection = stack === undefined ? [] : [`--stack=${stack}`];
  const all = [...words, "--non-interactive", "--color=never", ...selection, ...args];
  const started = startProgram("pulumi", all, {
    ...options,
    cwd: directory,
    env: { ...process.env, ...env },
    ignoresHangUp: true,
  });
  onStart?.(started.child);
  return started;
}

/** The standard output of a command. If that fails, Pulumi's own message is the error. */
export async function pulumiStdout(
  target: PulumiTarget,
  words: readonly string[],
  { remedy, ...options }: PulumiOptions & { remedy?: string | undefined } = {},
): Promise<string> {
  const { code, stdout, stderr } = await startPulumi(target, words, options).finished;
  if (code === 0) return stdout;
  throw new CliError(
    `pulumi ${words[0] ?? ""}: ${stderr.trim() || `exit code ${code}`}`,
    EXIT.failed,
    stateAccessRemedy(stderr) ?? remedy,
  );
}

/** Parses what `pulumi COMMAND` has printed. The error does not quote it: it may have secrets. */
export function parsePulumiJson<T>(command: string, schema: z.ZodType<T>, text: string): T {
  const parsed = fromJson(schema, text);
  if (parsed !== undefined) return parsed;
  const remedy = `To see what it prints, run: ${pulumiCommand(command)}`;
  throw new CliError(`the output of pulumi ${command} cannot be read`, EXIT.failed, remedy);
}

/** Like `pulumiStdout`, for an answer that may stay unknown. Undefined never means "absent". */
export const tryPulumi = (
  target: PulumiTarget,
  words: readonly string[],
): Promise<string | undefined> => pulumiStdout(target, words).catch(() => undefined);
