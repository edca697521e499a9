/** Finds the PVC of the Gitea that we install, in the inputs of its seed. Pure. */
import { z } from "zod";
import { COMPONENT_PREFIX, GITEA_SERVER } from "../../contract/components";
import { giteaPvcName } from "../contract/giteaPvc";
import { parseJson } from "../../contract/json";

const seedInputs = z.object({ namespace: z.string(), values: z.string().catch("") });

/** For a resource of a state or a plan. Undefined unless it is Gitea's `Seed`. */
export function giteaPvcOfSeed(urn: string, inputs: unknown): string | undefined {
  if (!urn.includes(`${COMPONENT_PREFIX}${GITEA_SERVER}$`)) return undefined;
  const seed = seedInputs.safeParse(inputs).data;
  return seed && `${seed.namespace}/${giteaPvcName(parseJson(seed.values))}`;
}
