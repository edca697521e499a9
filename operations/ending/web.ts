/**
 * The stack output `web`, for commands that hide Pulumi's own display of the outputs. The output
 * follows from the tree alone, so a command is shown only for an app that the cluster has ready.
 */
import { z } from "zod";
import { MASKED_SECRET } from "../../base/secretMask";
import { WIRE_SIG_KEY } from "../../base/wire";
import type { StackState } from "../stack/state";
import { safeLine } from "../terminal/escape";

/** The command that reaches each Service. A key begins with NAMESPACE/NAME. */
export type WebCommands = Readonly<Record<string, string>>;

const withWeb = z.object({ web: z.record(z.string(), z.string()) });

/** Empty if the stack has none, or if the output is secret. */
export function webCommandsInState({ declared = [] }: StackState): WebCommands {
  const outputs = declared.find(({ type }) => type === "pulumi:pulumi:Stack")?.outputs;
  const web = withWeb.safeParse(outputs).data?.web ?? {};
  return WIRE_SIG_KEY in web ? {} : web;
}

export interface WebObstacles {
  /** The Services that lack their addresses. */
  unreachable: ReadonlyMap<string, string>;
  /** The Services whose apps are scaled to 0. */
  idle: readonly string[];
  /** The namespaces of the apps that are not ready. */
  waiting: readonly string[];
}

/** Says how to reach each app that is ready. Pure. */
export function describeAppAccess(
  web: WebCommands,
  { unreachable, idle, waiting }: WebObstacles,
): string[] {
  return Object.entries(web).flatMap(([service, command]) => {
    if (unreachable.has(service)) return [];
    if (idle.includes(service)) return `${safeLine(service)} has no pods: it is scaled to 0.`;
    const mayWait = waiting.some(
      (namespace) => service.startsWith(`${namespace}/`) || namespace.includes(MASKED_SECRET),
    );
    return mayWait ? [] : `To reach ${safeLine(service)}:\n    ${safeLine(command)}`;
  });
}
