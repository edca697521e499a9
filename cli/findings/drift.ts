/** The findings of `drift`, which has a plan besides the observations of `status`. Pure. */
import { shortList } from "../../contract/plural";
import type { PreviewModel } from "../preview/model";
import { MAX_FINDING_NAMES, asFault, isFaultFinding } from "./finding";
import type { StackFinding } from "./finding";
import { DRIFT_REMEDY } from "./resources";

/** A whole plan knows the drift better: it also reads other packages, and compares all outputs. */
export function listFaultsWithDrift(
  findings: readonly StackFinding[],
  { drift, isWhole }: Pick<PreviewModel, "drift" | "isWhole">,
): StackFinding[] {
  const faults = findings.filter(isFaultFinding);
  if (drift.length === 0) return faults;
  const resources = [...new Set(drift.map(({ resource }) => resource))];
  const what = `Not as recorded: ${shortList(MAX_FINDING_NAMES, resources)}`;
  const others = faults.filter(({ topic }) => !isWhole || topic !== "drift");
  return [...others, asFault("drift", "drift", what, DRIFT_REMEDY)];
}
