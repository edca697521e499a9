/** The losses of a plan, to which its `up` is bound. Pure. */
import { z } from "zod";
import { parseUrn } from "../../base/urn";
import { planBasis } from "../../contract/confirmation";
import type { Confirmation, ConfirmedRemoval, PlanBasis } from "../../contract/confirmation";
import { parseAs } from "../../contract/json";
import type { Step } from "./events";
import { VOLUME, isChange, isDeletion, isRetained, isWiped, textOf } from "./plan";

const imageNotice = z.object({ kind: z.literal("image"), urn: z.string(), identity: z.string() });
const basisNotice = planBasis.extend({ kind: z.literal("basis") });

/**
 * Lists what the plan deletes and wipes. `notices`: without redaction, because a secret that occurs
 * in a URN must not change that URN.
 */
export function confirmationOfPlan(steps: readonly Step[], notices: string): Confirmation {
  const lines = notices.split("\n");
  const found = lines.flatMap((line) => parseAs(imageNotice, line) ?? []);
  const images = new Map(found.map(({ urn, identity }) => [urn, identity]));
  const removals = steps
    .filter((step) => isDeletion(step) && !isRetained(step))
    .map((step) => [step.urn, removalOfStep(step, images.get(step.urn))] as const);
  const wipes = steps
    .filter((step) => isVolume(step) && isChange(step) && !isDeletion(step) && isWiped(step))
    .map(({ urn, after }) => [urn, textOf(after?.inputs["wipe"])] as const);
  const parts = lines.flatMap((line) => parseAs(basisNotice, line) ?? []);
  return {
    removals: Object.fromEntries(removals),
    wipes: Object.fromEntries(wipes),
    erasures: {},
    basis: mergeBasis(parts, steps),
  };
}

const isVolume = ({ urn }: Step): boolean => parseUrn(urn).type === VOLUME;

function removalOfStep(step: Step, image: string | undefined): ConfirmedRemoval {
  if (!isVolume(step) || step.isForgotten === true) return {};
  return { onDelete: textOf(step.before?.inputs["onDelete"]), image };
}

/** A program reports once for each site. What the plan creates may be in the state of the `up`. */
function mergeBasis(parts: readonly PlanBasis[], steps: readonly Step[]): PlanBasis {
  const recorded = parts.find(({ resources }) => resources !== undefined)?.resources;
  return {
    sources: Object.fromEntries(parts.flatMap(({ sources }) => Object.entries(sources))),
    resources: recorded && [...recorded, ...steps.map(({ urn }) => urn)],
    fluxDeletions: parts.flatMap(({ fluxDeletions }) => fluxDeletions),
  };
}
