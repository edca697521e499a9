/**
 * The stack output `web`, for commands that hide Pulumi's own display of the outputs. The output
 * follows from the tree alone, so a command is shown only for an app that the cluster has ready.
 */
import { z } from "zod";
import { MASKED_SECRET } from "../../base/secretMask";
import { COMPONENT_PREFIX } from "../../contract/components";
import { webService } from "../../contract/webServices";
import type { WebService } from "../../contract/webServices";
import type { StackState } from "../stack/state";
import { safeLine } from "../terminal/escape";

/** A Service, with the command that reaches it. */
export type WebCommand = WebService & { command: string };

const withWeb = z.object({ web: z.record(z.string(), z.string()) });
const withServices = z.object({ webServices: z.array(webService) });

/** Empty if the stack has no such output, or if it is secret. */
export function webCommandsInState({ declared = [] }: StackState): WebCommand[] {
  const outputs = declared.find(({ type }) => type === "pulumi:pulumi:Stack")?.outputs;
  const commands = withWeb.safeParse(outputs).data?.web ?? {};
  return declared
    .filter(({ type }) => type === `${COMPONENT_PREFIX}Site`)
    .flatMap((site) => withServices.safeParse(site.outputs).data?.webServices ?? [])
    .flatMap((service) => {
      const command = commands[service.label];
      return command === undefined ? [] : { ...service, command };
    });
}

export interface WebObstacles {
  /** The Services that lack their addresses, by label. */
  unreachable: ReadonlyMap<string, string>;
  /** For each Service, whether its app is scaled to 0. */
  areIdle: readonly boolean[];
  /** The namespaces of the apps that are not ready. */
  waiting: readonly string[];
}

/** Says how to reach each app that is ready. Pure. */
export function describeAppAccess(
  web: readonly WebCommand[],
  { unreachable, areIdle, waiting }: WebObstacles,
): string[] {
  return web.flatMap(({ label, namespace, command }, index) => {
    if (unreachable.has(label)) return [];
    if (areIdle[index]) return `${safeLine(label)} has no pods: it is scaled to 0.`;
    const mayWait = waiting.some((one) => one === namespace || one.includes(MASKED_SECRET));
    return mayWait ? [] : `To reach ${safeLine(label)}:\n    ${safeLine(command)}`;
  });
}
