/**
 * The provider's function with which the program reads the cluster through the hypervisors. It
 * changes nothing. Its argument `question` and its result `answer` are secret texts of JSON. Pure.
 */
import { z } from "zod";

export const ASK_CLUSTER = "microvm:index:askCluster";

export const question = z.object({
  /** A PATCH is always a dry run. */
  method: z.enum(["GET", "PATCH"]),
  path: z.string().regex(/^\/apis?\/[^#]*$/),
  headers: z.record(z.string(), z.string()),
  body: z.string().optional(),
});

export const answer = z.union([
  z.object({ status: z.number(), body: z.string() }),
  /** The API has refused the request. */
  z.object({ code: z.number(), reason: z.string(), message: z.string() }),
  /** Why it has not answered. */
  z.object({ silence: z.string() }),
]);
export type Answer = z.infer<typeof answer>;
