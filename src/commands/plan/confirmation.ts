/** The losses of a plan, to which its `up` is bound. Pure. */
import type { ConfirmedLosses, ConfirmedRemoval, PlanBasis } from "../../contract/confirmation";
import { readNotices } from "../../contract/notices";
import type { EngineStep } from "../pulumi/events";
import { isResource } from "../pulumi/resources";
import { isChangeStep, isDeletion, isRetainedStep, isWiped, valueText } from "./plan";

/**
 * Lists what the plan deletes and wipes. `text`: the notices without redaction, because a secret
 * that occurs in a URN must not change that URN.
 */
export function confirmationOfPlan(steps: readonly EngineStep[], text: string): ConfirmedLosses {
  const notices = readNotices(text);
  const images = new Map(notices("image").map(({ urn, identity }) => [urn, identity]));
  const removals = steps
    .filter((step) => isDeletion(step) && !isRetainedStep(step))
    .map((step) => [step.urn, removalOfStep(step, images.get(step.urn))] as const);
  const wipes = steps
    .filter(
      (step) =>
        isResource(step, "Volume") && isChangeStep(step) && !isDeletion(step) && isWiped(step),
    )
    .map(({ urn, after }) => [urn, valueText(after?.inputs.wipe)] as const);
  const claims = notices("claimLoss").map(({ loss }) => loss);
  const consents = notices("question").map(({ word }) => word);
  const parts = notices("basis");
  return {
    removals: Object.fromEntries(removals),
    wipes: Object.fromEntries(wipes),
    erasures: {},
    ...(claims.length > 0 && { claims }),
    ...(consents.length > 0 && { consents }),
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
