/** What makes `drift` fail, and keeps its issue open. Pure. */
import { FLUX_FAULT } from "../../contract/gitops";
import type { PreviewModel, Problem } from "./model";
import { shortName } from "./urn";

/** Drift, or a fault that `up` cannot repair, so that the plan has only a warning for it. */
export function hasFindings({ drift, warnings, unchanged }: PreviewModel): boolean {
  const addOns = unchanged.map(shortName).filter((name) => /^(Seed|FluxControllers) /.test(name));
  // A second line has the remedy. A warning without one only informs.
  const isFault = ({ resource, text }: Problem): boolean =>
    text.startsWith(FLUX_FAULT) || (addOns.includes(resource) && text.includes("\n"));
  return drift.length > 0 || warnings.some(isFault);
}
