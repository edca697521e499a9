/** The name of the PVC that has the repositories of the Gitea that we install. Pure. */
import { z } from "zod";

/** The default of Gitea's chart. */
export const DEFAULT_GITEA_PVC = "gitea-shared-storage";

/** The name of the PVC, by the values of the release. */
export function giteaPvcName(values: unknown): string {
  const named = z.object({ persistence: z.object({ claimName: z.string() }) });
  return named.safeParse(values).data?.persistence.claimName ?? DEFAULT_GITEA_PVC;
}
