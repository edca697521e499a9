/**
 * Turns the observations of a stack into one list of findings. Pure.
 *
 * Each finder judges one subject, and needs no other one to be readable. A finder leaves something
 * out only if another finding names its cause, and that one is then a fault.
 */
import { findClaimBackupFaults } from "./claimBackups";
import { findClaimDataFaults } from "./claimData";
import { findClusterBackupFaults } from "./clusterBackups";
import { findDailyCheckFaults } from "./dailyCheck";
import { findFullHostDisks } from "./disks";
import { FINDING_SEVERITIES } from "./finding";
import type { StackFinding } from "./finding";
import { findHostTroubles } from "./hosts";
import { findLeftovers, findStrayData } from "./leftovers";
import type { ObservedStack } from "./observedStack";
import { findFailedReads } from "./reads";
import { deferRemedies, findOpenRecovery } from "./recovery";
import {
  findAppTroubles,
  findPendingWork,
  findReportedTroubles,
  findResourceTroubles,
} from "./resources";
import { findUnreachableServices } from "./services";

type Finder = (stack: ObservedStack, now: number) => StackFinding[];

/** In the order in which the user should act: causes first, and a restore before a backup. */
const FINDERS: readonly Finder[] = [
  findOpenRecovery,
  findHostTroubles,
  findFullHostDisks,
  findResourceTroubles,
  findReportedTroubles,
  findFailedReads,
  findClaimDataFaults,
  findClaimBackupFaults,
  findClusterBackupFaults,
  findDailyCheckFaults,
  findUnreachableServices,
  findAppTroubles,
  findStrayData,
  findLeftovers,
  findPendingWork,
];

/** The worst findings come first. */
export function listStackFindings(stack: ObservedStack, now: number): StackFinding[] {
  const all = deferRemedies(
    stack,
    FINDERS.flatMap((find) => find(stack, now)),
  );
  return FINDING_SEVERITIES.flatMap((severity) => all.filter((one) => one.severity === severity));
}
