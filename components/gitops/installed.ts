/** Which Helm releases the last run of the stack has recorded. */
import { z } from "zod";
import { askEngine, fullStackName } from "../sdk/lastState";

const state = z.object({ outputs: z.record(z.string(), z.unknown()).default({}) });
const seed = z.object({
  type: z.literal("microvm:index:Seed"),
  outputs: z.object({ writers: z.looseObject({}) }),
});

/** `name`: as in the stack output `ownership`. */
export async function isInstalled(name: string): Promise<boolean> {
  const stackName = fullStackName();
  const found = await askEngine("pulumi:pulumi:readStackResourceOutputs", { stackName });
  const { outputs } = state.parse(found?.toJavaScript() ?? {});
  return Object.values(outputs).some(
    (one) => name in (seed.safeParse(one).data?.outputs.writers ?? {}),
  );
}
