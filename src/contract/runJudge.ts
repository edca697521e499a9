/**
 * The provider's function with which the program has a plain `pulumi up` judged. Its argument and
 * its result are as in askCluster.ts. Pure.
 */
import { z } from "zod";
import { fluxPlanSchema } from "./fluxPlan";

export const JUDGE_RUN_TOKEN = "microvm:index:judgeRun";

const runStepSchema = z.object({
  op: z.enum(["create", "update", "replace", "delete"]),
  urn: z.string(),
  /** Those from before the step, or else those of the creation. */
  inputs: z.unknown(),
});
/** What a run does to one resource. */
export type RunStep = z.infer<typeof runStepSchema>;

const metadata = z.object({ name: z.string(), namespace: z.string().optional() });

/** The properties that say where a Kubernetes object or a release is, and a StatefulSet's PVCs. */
export const objectPlaceSchema = z.object({
  namespace: z.string().optional(),
  metadata: metadata.optional(),
  spec: z
    .object({ volumeClaimTemplates: z.array(z.object({ metadata })) })
    .optional()
    .catch(undefined),
});

export const judgeRequestSchema = z.discriminatedUnion("step", [
  /** Before any change. */
  z.object({
    step: z.literal("begin"),
    urn: z.string(),
    /** False only if the state certainly has no cluster. */
    isFounded: z.boolean(),
    caFingerprint: z.string().optional(),
  }),
  /** Before Flux gets a commit, a variable or a path. */
  z.object({ step: z.literal("flux"), plan: fluxPlanSchema }),
  /** Asks for `hasBaseline`. */
  z.object({ step: z.literal("progress") }),
  /** After all creations and updates. The steps are those of the plugin `kubernetes`. */
  z.object({
    step: z.literal("end"),
    done: z.array(runStepSchema).default([]),
    /** The engine makes these only after the verdict. */
    deletions: z.array(runStepSchema).default([]),
  }),
]);
export type JudgeRequest = z.infer<typeof judgeRequestSchema>;

export const judgeResponseSchema = z.object({
  /** The run has changed something, so its end is judged. */
  hasBaseline: z.boolean().optional(),
  /** Why the run fails, from `exportMarkedText`. */
  failure: z.array(z.string()).optional(),
});
export type JudgeResponse = z.infer<typeof judgeResponseSchema>;
