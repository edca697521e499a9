/**
 * Turns the observations of a stack into one list of findings. Pure.
 *
 * Each finder judges one subject, and needs no other one to be readable. A finder leaves something
 * out only if another finding names its cause, and that one is then a fault.
 */
import {
  findPvcBackupFaults,
  findUnsavedPvcs,
  findClusterBackupFaults,
  findDailyCheckFaults,
} from "../../../backups/commands";
import { findPvcDataFaults } from "../../../pvcs/commands";
import { findWrongClock, siteTime } from "./clock";
import { findFullHostDisks } from "./disks";
import { FINDING_SEVERITIES } from "./finding";
import type { StackFinding } from "./finding";
import { findHostPathsInMemory, findUnsavedHostPaths } from "./hostPaths";
import { findHostTroubles } from "./hosts";
import { findAbandonedDisks, findLeftovers, findStrayData } from "./leftovers";
import type { ObservedStack } from "./observedStack";
import { findFailedReads } from "./reads";
import { deferRemedies, findOpenRecovery } from "../../../recovery/commands";
import {
  findAppTroubles,
  findPendingWork,
  findReportedTroubles,
  findResourceTroubles,
} from "./resources";
import { findUnreachableServices } from "./services";
import { findStalls } from "./stalls";
import { findDeletedPvcs, findStuckDeletions } from "./terminating";
import { findPendingUpgrade } from "./upgrade";

type Finder = (stack: ObservedStack, now: number) => StackFinding[];

/** In the order in which the user should act: causes first, and a restore before a backup. */
const FINDERS: readonly Finder[] = [
  findOpenRecovery,
  findWrongClock,
  findHostTroubles,
  findFullHostDisks,
  findStalls,
  findResourceTroubles,
  findReportedTroubles,
  findFailedReads,
  findDeletedPvcs,
  findPvcDataFaults,
  findHostPathsInMemory,
  findPvcBackupFaults,
  findUnsavedPvcs,
  findUnsavedHostPaths,
  findClusterBackupFaults,
  findDailyCheckFaults,
  findUnreachableServices,
  findAppTroubles,
  findStuckDeletions,
  findStrayData,
  findAbandonedDisks,
  findLeftovers,
  findPendingWork,
  findPendingUpgrade,
];

/** The worst findings come first. `now`: by this machine's clock. */
export function listStackFindings(stack: ObservedStack, now: number): StackFinding[] {
  const all = deferRemedies(
    stack,
    FINDERS.flatMap((find) => find(stack, siteTime(stack, now))),
  );
  return FINDING_SEVERITIES.flatMap((severity) => all.filter((one) => one.severity === severity));
}
