/** Reads what Pulumi's backend has: its stacks, and their states and outputs. */
import { z } from "zod";
import { ownCommand } from "../../contract/commands";
import { parseJson } from "../../contract/json";
import { CliError, EXIT } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import { pulumiStdout, tryPulumi } from "./runner";
import type { PulumiOptions } from "./runner";

/** The words that print the state. Without `showsSecrets`, its secrets stay encrypted. */
export const exportCommand = ({ showsSecrets = false } = {}): string[] => [
  "stack",
  "export",
  ...(showsSecrets ? ["--show-secrets"] : []),
];

export const exportState = (
  flags: StackFlags,
  options = { showsSecrets: false },
): Promise<string> => pulumiStdout(flags, exportCommand(options));

/**
 * Returns a check that throws if the state has changed since this call. A plan takes no lock, so
 * `command` could undo what another run has just created.
 */
export async function watchState(flags: StackFlags, command: string): Promise<() => Promise<void>> {
  const before = await exportState(flags);
  return async () => {
    if ((await exportState(flags)) === before) return;
    throw new CliError(
      "another run has changed the stack since the preview began; nothing was changed",
      EXIT.notReviewed,
      `Run \`${ownCommand(command)}\` again.`,
    );
  };
}

/** The outputs of the stack, without secrets. Undefined if Pulumi cannot read them. */
export async function tryReadOutputs(flags: StackFlags): Promise<unknown> {
  return parseJson((await tryPulumi(flags, ["stack", "output", "--json"])) ?? "");
}

export async function listStackNames(
  directory: string,
  options: Pick<PulumiOptions, "args" | "env"> = {},
): Promise<string[]> {
  const text = await pulumiStdout({ directory }, ["stack", "ls", "--json"], options);
  const stacks = z.array(z.object({ name: z.string() })).parse(JSON.parse(text));
  return stacks.map(({ name }) => name);
}
