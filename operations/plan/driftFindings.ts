/** The findings of `drift`, which has a plan besides the observations of `status`. Pure. */
import { shortList } from "../../contract/plural";
import { MAX_FINDING_NAMES, asFault, isFaultFinding } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { DRIFT_REMEDY } from "../status/findings/resources";
import type { PreviewModel } from "./model";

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
