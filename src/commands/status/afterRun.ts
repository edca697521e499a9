/**
 * Tabulates what a preview has observed, so that an `up` without changes needs no login.
 *
 * A preview reads the disks of one controller (all if one is down), and of at most five workers
 * with an image of which 65% is allocated. For the others it relies on `DiskPressure`.
 */
import type { Notice } from "../../contract/notices";
import type { DataSurvey } from "../../observation/data";
import { urnLabel } from "../pulumi/urn";
import { giteaPvcInState } from "../../pvcs/commands";
import type { StackState } from "../stack/state";
import type { StackFlags } from "../terminal/target";
import { NOTHING_OBSERVED } from "./findings/observedStack";
import type { ObservedStack } from "./findings/observedStack";
import { readClusterBackupDuty } from "./observe";
import { nameReportSubjects } from "./subjects";

export interface RunObservations {
  faults: readonly Pick<Notice<"fault">, "urn" | "text">[];
  surveys: readonly DataSurvey[];
}

export function tabulateRun(
  { faults, surveys }: RunObservations,
  state: StackState,
  flags: StackFlags,
): ObservedStack {
  const reports = faults.map(({ urn, text }) => ({ resource: urnLabel(urn), text, isFault: true }));
  return {
    ...NOTHING_OBSERVED,
    ...surveys.find(({ apps }) => apps !== undefined),
    disks: surveys.flatMap(({ disks = [] }) => disks),
    isInRecovery: surveys.some((one) => one.isInRecovery),
    reports: nameReportSubjects(reports, state),
    gaps: surveys.flatMap(({ gaps = [] }) => gaps),
    giteaClaim: giteaPvcInState(state),
    backupDuty: readClusterBackupDuty(state, flags),
  };
}
