/** The name of the PVC that has the repositories of the Gitea that we install. Pure. */
import { z } from "zod";

/** The default of Gitea's chart. */
export const DEFAULT_GITEA_PVC = "gitea-shared-storage";

const namedClaim = z.object({ persistence: z.object({ claimName: z.string() }) });

/** The name of the PVC, by the values of the release. */
export const giteaPvcName = (values: unknown): string =>
  namedClaim.safeParse(values).data?.persistence.claimName ?? DEFAULT_GITEA_PVC;
