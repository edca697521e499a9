/**
 * The stack output `web`, for commands that hide Pulumi's own display of the outputs. The output
 * follows from the tree alone, so the cluster is asked whether each Service has its address.
 */
import { z } from "zod";
import { parseJson } from "../../contract/json";
import { errorText } from "../errors";
import { safeLine } from "../report/escape";
import type { Terminal } from "../terminal";
import { findUnreachableApps } from "./appAddresses";
import { stackOption, tryPulumi } from "./pulumi";
import type { StackFlags } from "./state";

const outputs = z.object({ web: z.record(z.string(), z.string()) });

export interface AppAccessReport {
  /** For each Service, the command that reaches it, or why there is none. */
  lines: string[];
  /** False if a Service lacks its address, or if that is unknown. */
  areReachable: boolean;
}

/** Says how to reach each app. `isApplying`: Flux has a new commit, so a Service may need time. */
export async function describeApps(
  terminal: Terminal,
  flags: StackFlags,
  isApplying: boolean,
): Promise<AppAccessReport> {
  const args = ["stack", "output", "--json", ...stackOption(flags.stack)];
  const text = await tryPulumi(flags.directory, args);
  const web = outputs.safeParse(parseJson(text ?? "")).data?.web ?? {};
  if (Object.keys(web).length === 0) return { lines: [], areReachable: true };
  const unreachable = await findUnreachableApps(terminal, flags, web, isApplying).catch(
    (error: unknown) => {
      const why = `may not have its address. The cluster was not read: ${errorText(error)}`;
      return new Map(Object.keys(web).map((service) => [service, why]));
    },
  );
  const lines = Object.entries(web).map(([service, command]) => {
    const why = unreachable.get(service);
    if (why === undefined) return `To reach ${safeLine(service)}:\n    ${safeLine(command)}`;
    return terminal.paint("yellow", safeLine(`The Service ${service} ${why}`));
  });
  return { lines, areReachable: unreachable.size === 0 };
}
