/**
 * The stack output `web`, for commands that hide Pulumi's own display of the outputs. The output
 * follows from the tree alone, so the cluster is asked whether the apps are ready.
 */
import { z } from "zod";
import { MASKED_SECRET } from "../../base/secretMask";
import { WIRE_SIG_KEY } from "../../base/wire";
import type { ChangedObjects } from "../../clients/apps/changed";
import { tryReadOutputs } from "../pulumi/stacks";
import type { StackState } from "../stack/state";
import { asFault, asNote } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { noteUnreadyWorkload } from "../status/findings/resources";
import { errorText } from "../terminal/errors";
import { safeLine } from "../terminal/escape";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { inspectApps } from "./appAddresses";
import type { AppFindings } from "./appAddresses";

const outputs = z.object({ web: z.record(z.string(), z.string()) });

export interface AppAccessReport {
  /** The command that reaches each ready app. */
  lines: string[];
  /** What the other apps wait for. */
  findings: StackFinding[];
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
  if (Object.keys(web).length === 0 && !hasChanges) return { lines: [], findings: [] };
  try {
    return reportOn(web, await inspectApps(terminal, flags, web, changed, isApplying, state));
  } catch (error) {
    const what = `The cluster was not read: ${errorText(error)}`;
    return { lines: [], findings: [asFault("read", "the apps", what)] };
  }
}

async function readWebOutput(
  flags: StackFlags,
  state: StackState | undefined,
): Promise<Record<string, string>> {
  const all =
    state?.declared?.find(({ type }) => type === "pulumi:pulumi:Stack")?.outputs ??
    (await tryReadOutputs(flags));
  const web = outputs.safeParse(all).data?.web ?? {};
  const isSecret = WIRE_SIG_KEY in web;
  return isSecret ? {} : web;
}

function reportOn(
  web: Readonly<Record<string, string>>,
  { unreachable, waiting, idle = [] }: AppFindings,
): AppAccessReport {
  const lines = Object.entries(web).flatMap(([service, command]) => {
    if (unreachable.has(service)) return [];
    if (idle.includes(service)) return `${safeLine(service)} has no pods: it is scaled to 0.`;
    const mayWait = waiting.some(
      ({ namespace }) => service.startsWith(`${namespace}/`) || namespace.includes(MASKED_SECRET),
    );
    if (mayWait) return [];
    return `To reach ${safeLine(service)}:\n    ${safeLine(command)}`;
  });
  const ofServices = [...unreachable].map(([service, why]) =>
    asNote("service", service, `The Service ${service} ${why}`),
  );
  return { lines, findings: [...waiting.map(noteUnreadyWorkload), ...ofServices] };
}
