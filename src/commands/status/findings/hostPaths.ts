/** Finds the data of pods in directories of workers: it has no backup, or is in memory. Pure. */
import { knownRows } from "../../../base/reading";
import {
  describeSilentDiskWatch,
  isDiskWatchSilent,
  nameUnsavedPaths,
} from "../../../clients/kube/diskReport";
import { BACKUP_ANNOTATION } from "../../../backups/contract";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { plural, shortList } from "../../../contract/plural";
import type { MemberDiskReport } from "../../../observation/diskReports";
import { MAX_FINDING_NAMES, asFault, asNote, asWarning } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";

const HOST_PATH_PAGE = `${DOCS}/apps.md#a-directory-of-the-worker`;

export function findUnsavedHostPaths({ apps }: ObservedStack): StackFinding[] {
  const reports = apps?.diskReports ?? [];
  const names = nameUnsavedPaths(reports);
  if (names === undefined) return [];
  const count = reports.flatMap(({ unsaved }) => unsaved).length;
  return [
    asNote(
      "unsaved",
      count === 1 ? names : plural(count, "hostPath"),
      `Nothing backs up what pods have written to ${names}.`,
      `To get backups, move it into a PVC: ${HOST_PATH_PAGE}`,
      `If it needs none, give the pod the annotation ${BACKUP_ANNOTATION}: "false".`,
    ),
  ];
}

export function findHostPathsInMemory(stack: ObservedStack, now: number): StackFinding[] {
  return (stack.apps?.diskReports ?? []).flatMap((report) => {
    const { vm, inMemory, lost } = report;
    return [
      ...(lost.length > 0 ? [explainLostPaths(vm, lost)] : []),
      ...(inMemory.length > 0 ? [explainPathsInMemory(vm, inMemory)] : []),
      ...findMissingWatch(stack, report, now),
    ];
  });
}

/** Each worker with a system of ours reports, unless that is of an earlier release. */
function findMissingWatch(
  { vms, members, awaitsUpgrade }: ObservedStack,
  report: MemberDiskReport,
  now: number,
): StackFinding[] {
  const { vm, time } = report;
  const member = knownRows(members).find(({ name }) => name === vm);
  if (!member?.role.includes("worker") || member.isImported) return [];
  const isStale = knownRows(vms).some((one) => one.name === vm && one.stale && one.running);
  if (time === undefined && isStale) return [explainOldSystem(vm)];
  if (time === undefined && awaitsUpgrade !== undefined) return [];
  return isDiskWatchSilent(report, now) ? [explainSilentWatch(vm)] : [];
}

const explainSilentWatch = (vm: string): StackFinding =>
  asFault(
    "data",
    `hostPaths of ${vm}`,
    `A new hostPath may stay in memory: ${describeSilentDiskWatch(vm)}.`,
    `For the cause: ${ownCommand(`ssh ${vm} systemctl status k0s-disk-watch`)}`,
  );

const explainOldSystem = (vm: string): StackFinding =>
  asWarning(
    "data",
    `hostPaths of ${vm}`,
    `${vm} does not keep hostPaths on its disk yet, so its next restart erases those in memory.`,
    "If its pods have data outside of its volumes, copy that to /var first.",
    `Then run: ${ownCommand(`restart ${vm}`)}`,
  );

export const explainLostPaths = (vm: string, paths: readonly string[]): StackFinding =>
  asFault(
    "data",
    `hostPaths of ${vm}`,
    `${vm} has lost the data in ${shortList(MAX_FINDING_NAMES, paths)}: it was still in memory ` +
      "when the worker stopped.",
    "Check the app.",
    `To clear this fault: ${ownCommand(`ssh ${vm} rm -r /var/lib/host-paths/.lost`)}`,
  );

export const explainPathsInMemory = (vm: string, paths: readonly string[]): StackFinding =>
  asFault(
    "data",
    `hostPaths of ${vm}`,
    `${vm} has ${shortList(MAX_FINDING_NAMES, paths)} in memory, so a power cut erases that data.`,
    `To move it to the disk: ${ownCommand(`restart ${vm}`)}`,
    `First check that /var is a volume with room for it: ${ownCommand(`ssh ${vm} df -h /var`)}`,
  );
