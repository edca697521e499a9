/** How the last run of Pulumi on a stack has ended. */
import { z } from "zod";
import { parseJson } from "../../contract/json";
import { pulumiStdout } from "../pulumi/runner";
import { exportState } from "../pulumi/stacks";
import type { StackFlags } from "../terminal/target";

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
