/** The provider's function that gives the program its part of the plan. Pure. */
import { z } from "zod";

/** It has no arguments. Its result `answer` is a text of JSON. */
export const READ_PLAN_TOKEN = "microvm:index:readPlan";

export const providerPlanSchema = z.object({
  /** The notices since the last call, as in the file of contract/notices.ts. */
  notices: z.string(),
  /** The URNs of the provider's resources that the run has. `--target` leaves others out. */
  targeted: z.array(z.string()),
});
export type ProviderPlan = z.infer<typeof providerPlanSchema>;
