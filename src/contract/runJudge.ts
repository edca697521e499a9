/**
 * The provider's function with which the program has a plain `pulumi up` judged. Its argument and
 * its result are as in askCluster.ts. Pure.
 */
import { z } from "zod";
import { fluxPlanSchema } from "./fluxPlan";

export const JUDGE_RUN_TOKEN = "microvm:index:judgeRun";

export const judgeRequestSchema = z.discriminatedUnion("step", [
  /** Before any change. */
  z.object({
    step: z.literal("begin"),
    urn: z.string(),
    /** False only if the state certainly has no cluster. */
    isFounded: z.boolean(),
    /** The program has objects of its own in the cluster, whose changes we do not see. */
    hasOwnObjects: z.boolean().default(false),
    caFingerprint: z.string().optional(),
  }),
  /** Before Flux gets a commit, a variable or a path. */
  z.object({ step: z.literal("flux"), plan: fluxPlanSchema }),
  /** After all creations and updates. */
  z.object({ step: z.literal("end") }),
]);
export type JudgeRequest = z.infer<typeof judgeRequestSchema>;

export const judgeResponseSchema = z.object({
  /** Why the run fails, from `exportMarkedText`. */
  failure: z.array(z.string()).optional(),
});
export type JudgeResponse = z.infer<typeof judgeResponseSchema>;
