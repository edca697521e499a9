/** What makes `drift` fail, and keeps its issue open. Pure. */
import { FLUX_WARNING_PREFIX } from "../../contract/gitops";
import type { PreviewModel, PlanProblem } from "./model";
import { urnLabel } from "./urn";

/** Drift, or a fault that `up` cannot repair, so that the plan has only a warning for it. */
export function hasDriftOrFault({ drift, warnings, unchanged }: PreviewModel): boolean {
  const addOns = unchanged.map(urnLabel).filter((name) => /^(Seed|FluxControllers) /.test(name));
  // A second line has the remedy. A warning without one only informs.
  const isFault = ({ resource, text }: PlanProblem): boolean =>
    text.startsWith(FLUX_WARNING_PREFIX) || (addOns.includes(resource) && text.includes("\n"));
  return drift.length > 0 || warnings.some(isFault);
}
