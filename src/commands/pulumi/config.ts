/** Reads and writes the configuration of a stack. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { z } from "zod";
import { findProjectFile, nearestProject } from "../../base/project";
import { urnPrefixForStack } from "../../base/urn";
import { errorText, unlessThrown } from "../../contract/errors";
import { useSavedPassphrase } from "../terminal/passphrase";
import { bareStackName } from "../terminal/target";
import type { StackFlags } from "../terminal/target";
import { PULUMI_NOT_LOGGED_IN, isUnknownStack } from "./access";
import { parsePulumiJson, pulumiStdout } from "./runner";

export function readProjectName(directory: string): string {
  const text = readFileSync(findProjectFile(directory) ?? "", "utf8");
  return z.object({ name: z.string() }).parse(parse(text)).name;
}

/** Lets Pulumi use the saved passphrase of the project. The command reports a missing project. */
export function useProjectPassphrase(directory: string): void {
  const project = unlessThrown(() => readProjectName(nearestProject(directory) ?? directory));
  if (project !== undefined) useSavedPassphrase(project);
}

/** A secret has no `value`, unless it was asked for. */
const entry = z.object({ value: z.string().optional(), objectValue: z.unknown().optional() });

/** The project's own keys. `config get` could not tell a missing key from a failed read. */
export async function readStackConfig(
  flags: StackFlags,
  { showsSecrets = false, remedy }: { showsSecrets?: boolean; remedy?: string | undefined } = {},
): Promise<Map<string, z.infer<typeof entry>>> {
  const words = ["config", "--json", "--open", ...(showsSecrets ? ["--show-secrets"] : [])];
  const text = await pulumiStdout(flags, words, { remedy });
  const all = Object.entries(parsePulumiJson("config", z.record(z.string(), entry), text));
  if (all.length === 0) return new Map();
  const prefix = `${readProjectName(flags.directory)}:`;
  const own = all.filter(([key]) => key.startsWith(prefix));
  return new Map(own.map(([key, one]) => [key.slice(prefix.length), one]));
}

/** The value of a key, also of a secret one. Undefined if it is not set, or without the stack. */
export async function readConfigValue(flags: StackFlags, key: string): Promise<string | undefined> {
  const config = await readStackConfig(flags).catch((error: unknown) => {
    // A free temporary cluster has no stack, and neither has a clone without a backend.
    const message = errorText(error);
    if (!isUnknownStack(message) && !PULUMI_NOT_LOGGED_IN.test(message)) throw error;
  });
  if (config?.has(key) !== true) return undefined;
  return (await pulumiStdout(flags, ["config", "get", key])).trim();
}

/** The values of the project's own configuration, with secrets in plain text. */
export async function stackSecrets(flags: StackFlags): Promise<Map<string, string>> {
  const config = await readStackConfig(flags, { showsSecrets: true });
  return new Map([...config].flatMap(([key, { value }]) => (value ? [[key, value]] : [])));
}

export async function setStackSecret(flags: StackFlags, key: string, input: string): Promise<void> {
  await pulumiStdout(flags, ["config", "set", "--secret", key], { input });
}

/** For a value that is no secret. Pulumi masks each secret in all messages, also inside words. */
export async function setStackValue(flags: StackFlags, key: string, input: string): Promise<void> {
  await pulumiStdout(flags, ["config", "set", "--plaintext", key], { input });
}

/** How each URN of the stack begins. */
export const readUrnPrefix = ({ directory, stack }: StackFlags): string =>
  urnPrefixForStack({ stack: bareStackName(stack), project: readProjectName(directory) });
