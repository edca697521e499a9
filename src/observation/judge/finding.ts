/** What the judge of a run reports. */
import type { UnreadPart } from "../../base/reading";
import type { FaultAndRemedy } from "../../contract/faults";

export interface RunFinding extends FaultAndRemedy {
  /** `Deployment shop/web`, `data of shop/files` */
  object: string;
  topic: "app" | "data" | "read";
  severity: "fault" | "note";
}

export const asUnchecked = ({ part, reason }: UnreadPart): RunFinding => ({
  object: part,
  topic: "read",
  severity: "fault",
  what: `Not read: ${part}\n${reason}`,
  remedy: "",
});
