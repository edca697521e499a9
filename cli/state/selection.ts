/** The only place that asks Pulumi which stack is selected. */
import { adviseFor } from "../advice";
import { pulumiText } from "./pulumi";
import { requireProject } from "./target";
import type { Place, StackFlags } from "./target";

/**
 * The stack of the command line, else that of PULUMI_STACK, else the selected one. All later advice
 * names it.
 */
export async function resolveStack(place: Place): Promise<StackFlags> {
  const { directory, stack } = place;
  adviseFor(place);
  const stated = stack || process.env["PULUMI_STACK"];
  const target = { ...place, stack: stated || (await selectedStack(directory)) };
  adviseFor(target);
  return target;
}

/**
 * In Pulumi Cloud, the bare name could be a stack of another organization. Each other backend has
 * only one, which is called `organization`.
 */
export async function selectedStack(directory: string): Promise<string> {
  const remedy = "If no stack is selected, pass --stack NAME, or run: pulumi stack select NAME";
  const args = ["stack", "--show-name", "--fully-qualify-stack-names"];
  const name = await pulumiText(directory, args, remedy).catch((error: unknown) => {
    requireProject(directory);
    throw error;
  });
  return name.trim().replace(/^organization\/[^/]+\//, "");
}
