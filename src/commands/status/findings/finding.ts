/** What is wrong with a stack, as data. `status`, `drift` and `up` only present it. Pure. */
import type { FaultAndRemedy } from "../../../contract/faults";

/**
 * The worst comes first.
 * - `fault`: threatens data or the cluster, or was not read. `status` and `drift` exit with 5.
 * - `warning`: an app is down, work is pending, or something is left over. Only `status` exits
 *   with 5.
 * - `note`: an app lacks some pods, or the site has asked for this state. No exit code changes.
 */
export const FINDING_SEVERITIES = ["fault", "warning", "note"] as const;
export type FindingSeverity = (typeof FINDING_SEVERITIES)[number];

export type FindingTopic =
  | "host"
  | "drift" // a resource is not as recorded
  | "health" // of the cluster, its add-ons and Flux
  | "disk"
  | "backup"
  | "unsaved" // PVCs and hostPaths that have neither a backup nor an exclusion
  | "data"
  | "read" // something was not checked
  | "service"
  | "app"
  | "leftover"
  | "unfinished";

/** `what` names the object and the cause. Its further lines have what follows from that. */
export interface StackFinding extends FaultAndRemedy {
  /** For the verdict: `hv1`, `shop/data`, `backups of shop`. */
  object: string;
  severity: FindingSeverity;
  topic: FindingTopic;
}

const withSeverity =
  (severity: FindingSeverity) =>
  (topic: FindingTopic, object: string, what: string, ...remedy: string[]): StackFinding => ({
    object,
    severity,
    topic,
    what,
    remedy: remedy.filter((line) => line !== "").join("\n"),
  });

export const asFault = withSeverity("fault");
export const asWarning = withSeverity("warning");
export const asNote = withSeverity("note");

export const isFaultFinding = ({ severity }: StackFinding): boolean => severity === "fault";

/** Whether `status` exits with 0. */
export const hasOnlyNotes = (findings: readonly StackFinding[]): boolean =>
  findings.every(({ severity }) => severity === "note");

/** How many names a finding lists. */
export const MAX_FINDING_NAMES = 12;
