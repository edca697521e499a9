/** The losses of a plan, to which its `up` is bound. Pure. */
import { z } from "zod";
import { planBasisSchema } from "../../contract/confirmation";
import type { ConfirmedLosses, ConfirmedRemoval, PlanBasis } from "../../contract/confirmation";
import { fromJson } from "../../contract/json";
import type { EngineStep } from "../pulumi/events";
import { isResource } from "../pulumi/resources";
import { isChangeStep, isDeletion, isRetainedStep, isWiped, valueText } from "./plan";

const imageNotice = z.object({ kind: z.literal("image"), urn: z.string(), identity: z.string() });
const basisNotice = planBasisSchema.extend({ kind: z.literal("basis") });

/**
 * Lists what the plan deletes and wipes. `notices`: without redaction, because a secret that occurs
 * in a URN must not change that URN.
 */
export function confirmationOfPlan(steps: readonly EngineStep[], notices: string): ConfirmedLosses {
  const lines = notices.split("\n");
  const found = lines.flatMap((line) => fromJson(imageNotice, line) ?? []);
  const images = new Map(found.map(({ urn, identity }) => [urn, identity]));
  const removals = steps
    .filter((step) => isDeletion(step) && !isRetainedStep(step))
    .map((step) => [step.urn, removalOfStep(step, images.get(step.urn))] as const);
  const wipes = steps
    .filter(
      (step) =>
        isResource(step, "Volume") && isChangeStep(step) && !isDeletion(step) && isWiped(step),
    )
    .map(({ urn, after }) => [urn, valueText(after?.inputs.wipe)] as const);
  const parts = lines.flatMap((line) => fromJson(basisNotice, line) ?? []);
  return {
    removals: Object.fromEntries(removals),
    wipes: Object.fromEntries(wipes),
    erasures: {},
    basis: mergeBasis(parts, steps),
  };
}

function removalOfStep(step: EngineStep, image: string | undefined): ConfirmedRemoval {
  if (!isResource(step, "Volume") || step.isForgotten === true) return {};
  return { onDelete: valueText(step.before?.inputs.onDelete), image };
}

/** A program reports once for each site. What the plan creates may be in the state of the `up`. */
function mergeBasis(parts: readonly PlanBasis[], steps: readonly EngineStep[]): PlanBasis {
  const recorded = parts.find(({ resources }) => resources !== undefined)?.resources;
  return {
    sources: Object.fromEntries(parts.flatMap(({ sources }) => Object.entries(sources))),
    resources: recorded && [...recorded, ...steps.map(({ urn }) => urn)],
    fluxDeletions: parts.flatMap(({ fluxDeletions }) => fluxDeletions),
  };
}
