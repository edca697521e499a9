/** Reads what Pulumi's backend has: its stacks, and their states, outputs and histories. */
import { z } from "zod";
import { ownCommand } from "../../contract/commands";
import { parseJson } from "../../contract/json";
import { CliError, EXIT } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { RawProperties } from "./resources";
import { parsePulumiJson, pulumiStdout, tryPulumi } from "./runner";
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

const properties = z
  .record(z.string(), z.unknown())
  .default({})
  .transform((map): RawProperties<unknown> => map);
const exportedResource = z.object({
  urn: z.string(),
  type: z.string(),
  id: z.string().default(""),
  /** Replaced, and not removed yet. */
  delete: z.boolean().default(false),
  protect: z.boolean().default(false),
  retainOnDelete: z.boolean().default(false),
  customTimeouts: z.object({ update: z.number().optional() }).nullish(),
  /** RFC 3339. */
  created: z.string().optional(),
  inputs: properties,
  outputs: properties,
});
export type ExportedResource = z.infer<typeof exportedResource>;

const pendingOperation = z.object({
  type: z.string().optional(),
  resource: exportedResource.optional(),
});
const deployment = z.object({
  resources: z.array(exportedResource).nullish(),
  pending_operations: z.array(pendingOperation).nullish(),
});

/** The resources of all packages in an exported state, and the operations that have not ended. */
export function parseDeployment(text: string) {
  const parsed = parsePulumiJson("stack export", z.object({ deployment }), text).deployment;
  return { resources: parsed.resources ?? [], pending: parsed.pending_operations ?? [] };
}

/** Asks Pulumi for the URL of its backend. */
export async function readBackendUrl(directory: string): Promise<string> {
  const text = await pulumiStdout({ directory }, ["whoami", "--json"]);
  return parsePulumiJson("whoami", z.object({ url: z.string() }), text).url;
}

export interface LastRun {
  command: "up" | "destroy";
  /** succeeded, failed or in-progress. */
  result: string;
  startTime: string;
}

/** Refreshes and imports of the state can have followed the last run. */
const MAX_ENTRIES = 10;

const history = z.array(
  z.object({ kind: z.string(), result: z.string().default(""), startTime: z.string() }),
);

/** The state with its secrets, if the last run was an `up` that has succeeded. Never rejects. */
export async function exportAfterSuccessfulUp(flags: StackFlags): Promise<string | undefined> {
  const last = await readLastRun(flags).catch(() => undefined);
  if (last?.command !== "up" || last.result !== "succeeded") return undefined;
  return exportState(flags, { showsSecrets: true }).catch(() => undefined);
}

/** Reads the last `up` or `destroy` from the history, if any. Rejects if it cannot be read. */
export async function readLastRun(flags: StackFlags): Promise<LastRun | undefined> {
  const args = ["stack", "history", "--json", `--page-size=${MAX_ENTRIES}`];
  const entries = history.safeParse(parseJson(await pulumiStdout(flags, args))).data;
  if (entries === undefined) throw new Error("pulumi stack history has printed no list");
  const last = entries.find(({ kind }) => kind === "update" || kind === "destroy");
  if (last === undefined) return undefined;
  const { kind, result, startTime } = last;
  return { command: kind === "update" ? "up" : "destroy", result, startTime };
}
