/** Finds the data of pods in directories of workers: it has no backup, or is in memory. Pure. */
import { nameUnsavedPaths } from "../../../clients/kube/diskReport";
import { BACKUP_ANNOTATION } from "../../../contract/backups";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { plural, shortList } from "../../../contract/plural";
import { MAX_FINDING_NAMES, asFault, asNote } from "./finding";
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

export const findHostPathsInMemory = ({ apps }: ObservedStack): StackFinding[] =>
  (apps?.diskReports ?? [])
    .filter(({ inMemory }) => inMemory.length > 0)
    .map(({ vm, inMemory }) => explainPathsInMemory(vm, inMemory));

export const explainPathsInMemory = (vm: string, paths: readonly string[]): StackFinding =>
  asFault(
    "data",
    `hostPaths of ${vm}`,
    `${vm} has ${shortList(MAX_FINDING_NAMES, paths)} in memory, so a power cut erases that data.`,
    `To move it to the disk: ${ownCommand(`restart ${vm}`)}`,
    `First check that /var is a volume with room for it: ${ownCommand(`ssh ${vm} df -h /var`)}`,
  );
