/** The name of the PVC that has the repositories of the Gitea that we install. Pure. */
import { z } from "zod";
import { COMPONENT_PREFIX, GITEA_SERVER } from "./components";
import { parseJson } from "./json";

/** The default of Gitea's chart. */
export const DEFAULT_GITEA_CLAIM = "gitea-shared-storage";

const namedClaim = z.object({ persistence: z.object({ claimName: z.string() }) });

/** The name of the PVC, by the values of the release. */
export const giteaClaimName = (values: unknown): string =>
  namedClaim.safeParse(values).data?.persistence.claimName ?? DEFAULT_GITEA_CLAIM;

const seedInputs = z.object({ namespace: z.string(), values: z.string().catch("") });

/** For a resource of a state or a plan. Undefined unless it is Gitea's `Seed`. */
export function giteaClaimOfSeed(urn: string, inputs: unknown): string | undefined {
  if (!urn.includes(`${COMPONENT_PREFIX}${GITEA_SERVER}$`)) return undefined;
  const seed = seedInputs.safeParse(inputs).data;
  return seed && `${seed.namespace}/${giteaClaimName(parseJson(seed.values))}`;
}
