/**
 * Which PVC is that of the Gitea that we install. It needs no backup and no recovery, because `up`
 * pushes the repository again. A PVC of the same name in another namespace is an ordinary one.
 */
import { z } from "zod";
import { COMPONENT_PREFIX } from "./components";
import { parseJson } from "./json";

/** The default of Gitea's chart. */
export const DEFAULT_GITEA_CLAIM = "gitea-shared-storage";

/** The type of the component whose child is the `Seed` of Gitea. */
export const GITEA_SERVER = "GiteaServer";

const namedClaim = z.object({ persistence: z.object({ claimName: z.string() }) });
const seedInputs = z.object({ namespace: z.string(), values: z.string().catch("") });

/** The name of the PVC, by the values of the release. */
export const giteaClaimName = (values: unknown): string =>
  namedClaim.safeParse(values).data?.persistence.claimName ?? DEFAULT_GITEA_CLAIM;

/** NAMESPACE/NAME. */
export const giteaClaimTitle = (namespace: string, values: unknown): string =>
  `${namespace}/${giteaClaimName(values)}`;

/** NAMESPACE/NAME, by a resource of a state or a plan. Undefined unless it is Gitea's `Seed`. */
export function giteaClaimOfSeed(urn: string, inputs: unknown): string | undefined {
  if (!urn.includes(`${COMPONENT_PREFIX}${GITEA_SERVER}$`)) return undefined;
  const seed = seedInputs.safeParse(inputs).data;
  return seed && giteaClaimTitle(seed.namespace, parseJson(seed.values));
}
