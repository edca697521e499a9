/** Runs Pulumi's commands for the state and the configuration of a stack. */
import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse } from "yaml";
import { z } from "zod";
import { fillTargetMarks } from "../../base/advice";
import { ADVICE_FILE_ENV } from "../../base/adviceFile";
import {
  makePrivateDirectory,
  removePrivateDirectory,
  sweepPrivateDirectories,
} from "../../base/privateDirectory";
import { runProgram, startProgram } from "../../base/process";
import type { Finished, ProgramOptions, StartedProgram } from "../../base/process";
import { findProjectFile } from "../../base/project";
import { ownCommand } from "../../contract/commands";
import { adviceTargetFor, followAdviceFile } from "../terminal/advice";
import { CliError, EXIT, errorText } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import { PULUMI_NOT_LOGGED_IN, stateAccessRemedy } from "./access";
import { withoutEngineProxy } from "./proxy";

/** Stdout of `pulumi ARGS`. Its own message is the error if it fails. */
export async function pulumiStdout(
  directory: string,
  args: readonly string[],
  remedy?: string,
  input?: string,
): Promise<string> {
  const { code, stdout, stderr } = await runPulumiCommand(directory, args, input);
  if (code === 0) return stdout;
  throw new CliError(
    `pulumi ${args[0] ?? ""}: ${stderr.trim() || `exit code ${code}`}`,
    EXIT.failed,
    stateAccessRemedy(stderr) ?? remedy,
  );
}

/** The same, for an answer that may stay unknown. Undefined never means that it is absent. */
export async function tryPulumi(
  directory: string,
  args: readonly string[],
): Promise<string | undefined> {
  const result = await runPulumiCommand(directory, args).catch(() => undefined);
  return result?.code === 0 ? result.stdout.trim() : undefined;
}

export const runPulumiCommand = (
  cwd: string,
  args: readonly string[],
  input?: string,
): Promise<Finished> =>
  runProgram("pulumi", [...args, "--non-interactive", "--color=never"], {
    cwd,
    ignoresHangUp: true,
    ...(input !== undefined && { input }),
  });

/**
 * Starts Pulumi with a TMPDIR of its own, which goes when Pulumi ends. Plugins leave credentials
 * there. The directory of a killed command goes with the next one. SIGHUP would kill Pulumi and
 * leave its lock, so the caller cancels it instead: see `forwardSignals`.
 */
export function startPulumi(args: readonly string[], options: ProgramOptions): StartedProgram {
  sweepPrivateDirectories();
  const TMPDIR = makePrivateDirectory(tmpdir());
  const adviceFile = join(TMPDIR, "advice");
  const env = {
    ...withoutEngineProxy(options.env ?? process.env),
    TMPDIR,
    [ADVICE_FILE_ENV]: adviceFile,
  };
  const { child, finished } = startProgram("pulumi", args, {
    ...options,
    env,
    ignoresHangUp: true,
  });
  const followed = finished.finally(followAdviceFile(adviceFile));
  return { child, finished: followed.finally(() => removePrivateDirectory(TMPDIR)) };
}

export const stackOption = (stack: string): string[] => [`--stack=${stack}`];

/** A command of ours for the same stack, as a user types it. */
export const cliCommandForStack = (flags: StackFlags, words: string): string =>
  fillTargetMarks(ownCommand(words), adviceTargetFor(flags));

/**
 * Returns a check that throws if the state has changed since this call. A plan takes no lock, so
 * `command` could undo what another run has just created.
 */
export async function watchState(
  { directory, stack }: StackFlags,
  command: string,
): Promise<() => Promise<void>> {
  const exported = () => pulumiStdout(directory, ["stack", "export", ...stackOption(stack)]);
  const before = await exported();
  return async () => {
    if ((await exported()) === before) return;
    throw new CliError(
      "another run has changed the stack since the preview began; nothing was changed",
      EXIT.notReviewed,
      `Run \`${ownCommand(command)}\` again.`,
    );
  };
}

export function readProjectName(directory: string): string {
  const text = readFileSync(findProjectFile(directory) ?? "", "utf8");
  return z.object({ name: z.string() }).parse(parse(text)).name;
}

/** The output of `pulumi config --json`. */
export const stackConfigSchema = z.record(
  z.string(),
  z.object({ value: z.string().optional(), objectValue: z.unknown().optional() }),
);

/**
 * A key of the project in the stack's configuration. Undefined if it is not set. A secret has no
 * `value`. `config get` fails for a missing key as it does for a configuration that it cannot read.
 */
export async function configEntry(
  { directory, stack }: StackFlags,
  key: string,
  remedy?: string,
): Promise<{ value?: string | undefined } | undefined> {
  const args = ["config", "--json", "--open", ...stackOption(stack)];
  const all = stackConfigSchema.parse(JSON.parse(await pulumiStdout(directory, args, remedy)));
  return Object.keys(all).length === 0 ? undefined : all[`${readProjectName(directory)}:${key}`];
}

/** The value of a key, also of a secret one. Undefined if it is not set, or without the stack. */
export async function readConfigValue(flags: StackFlags, key: string): Promise<string | undefined> {
  const entry = await configEntry(flags, key).catch((error: unknown) => {
    // A free copy has no stack, and neither has a clone without a backend.
    const message = errorText(error);
    if (!message.includes("no stack named") && !PULUMI_NOT_LOGGED_IN.test(message)) throw error;
  });
  if (entry === undefined) return undefined;
  const args = ["config", "get", key, ...stackOption(flags.stack)];
  return (await pulumiStdout(flags.directory, args)).trim();
}

/** The values of the project's own configuration, with secrets in plain text. */
export async function stackSecrets(directory: string, stack: string): Promise<Map<string, string>> {
  const args = ["config", "--json", "--open", "--show-secrets", ...stackOption(stack)];
  const all = stackConfigSchema.parse(JSON.parse(await pulumiStdout(directory, args)));
  const prefix = `${readProjectName(directory)}:`;
  return new Map(
    Object.entries(all).flatMap(([key, { value }]) =>
      key.startsWith(prefix) && value ? [[key.slice(prefix.length), value] as const] : [],
    ),
  );
}

/** Pulumi reads the value from its standard input. */
export async function setStackSecret(
  directory: string,
  stack: string,
  name: string,
  value: string,
): Promise<void> {
  const args = ["config", "set", "--secret", name, ...stackOption(stack)];
  await pulumiStdout(directory, args, undefined, value);
}
