/** The stack output `web`, for commands that hide Pulumi's own display of the outputs. */
import { z } from "zod";
import { parseJson } from "../../contract/json";
import { oneLine } from "../report/escape";
import { stackOption, tryPulumi } from "./pulumi";
import type { StackFlags } from "./state";

const outputs = z.object({ web: z.record(z.string(), z.string()) });

/** For each Service, its name and the command that reaches it. Empty if they cannot be read. */
export async function webLines({ directory, stack }: StackFlags): Promise<string[]> {
  const text = await tryPulumi(directory, ["stack", "output", "--json", ...stackOption(stack)]);
  const web = outputs.safeParse(parseJson(text ?? "")).data?.web ?? {};
  return Object.entries(web).map(
    ([service, command]) => `To reach ${oneLine(service)}:\n    ${oneLine(command)}`,
  );
}
