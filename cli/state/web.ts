/**
 * The stack output `web`, for commands that hide Pulumi's own display of the outputs. The output
 * follows from the tree alone, so the cluster is asked whether the apps are ready.
 */
import { z } from "zod";
import { MASKED_SECRET } from "../../base/secretMask";
import { WIRE_SIG_KEY } from "../../base/wire";
import type { ChangedObjects } from "../../clients/apps/changed";
import { describeUnreadyWorkload } from "../../clients/apps/unready";
import { parseJson } from "../../contract/json";
import { errorText } from "../errors";
import { safeLine, warningText } from "../report/escape";
import type { Terminal } from "../terminal";
import { inspectApps } from "./appAddresses";
import type { AppFindings } from "./appAddresses";
import { stackOption, tryPulumi } from "./pulumi";
import type { StackFlags, StackState } from "./state";

const outputs = z.object({ web: z.record(z.string(), z.string()) });

export interface AppAccessReport {
  /** What each app waits for, or the command that reaches it. */
  lines: string[];
  /** Continues "The plan is applied, but". Absent: the apps were seen ready. */
  lack?: string;
}

/**
 * Says how to reach each app. `isApplying`: an app may need time, after a commit or a restart.
 * `state`: the state after the run, if it is known.
 */
export async function describeApps(
  terminal: Terminal,
  flags: StackFlags,
  changed: ChangedObjects,
  isApplying: boolean,
  state?: StackState,
): Promise<AppAccessReport> {
  const web = await readWebOutput(flags, state);
  const hasChanges = changed === "unknown" || changed.length > 0;
  if (Object.keys(web).length === 0 && !hasChanges) return { lines: [] };
  const warn = (words: string): string => terminal.paint("yellow", warningText(words));
  try {
    return reportOn(web, await inspectApps(terminal, flags, web, changed, isApplying, state), warn);
  } catch (error) {
    const lines = [warn(`The cluster was not read: ${errorText(error)}`)];
    return { lines, lack: "the apps may not be ready" };
  }
}

async function readWebOutput(
  { directory, stack }: StackFlags,
  state: StackState | undefined,
): Promise<Record<string, string>> {
  const args = ["stack", "output", "--json", ...stackOption(stack)];
  const all =
    state?.declared?.find(({ type }) => type === "pulumi:pulumi:Stack")?.outputs ??
    parseJson((await tryPulumi(directory, args)) ?? "");
  const web = outputs.safeParse(all).data?.web ?? {};
  const isSecret = WIRE_SIG_KEY in web;
  return isSecret ? {} : web;
}

function reportOn(
  web: Readonly<Record<string, string>>,
  { unreachable, waiting, idle = [] }: AppFindings,
  warn: (words: string) => string,
): AppAccessReport {
  const ofServices = Object.entries(web).flatMap(([service, command]) => {
    const why = unreachable.get(service);
    if (why !== undefined) return warn(`The Service ${service} ${why}`);
    if (idle.includes(service)) return `${safeLine(service)} has no pods: it is scaled to 0.`;
    const mayWait = waiting.some(
      ({ namespace }) => service.startsWith(`${namespace}/`) || namespace.includes(MASKED_SECRET),
    );
    if (mayWait) return [];
    return `To reach ${safeLine(service)}:\n    ${safeLine(command)}`;
  });
  const lines = [...waiting.map(describeUnreadyWorkload).map(warn), ...ofServices];
  const areReady = unreachable.size === 0 && waiting.length === 0;
  return areReady ? { lines } : { lines, lack: "an app is not ready" };
}
