/** Finds the backups of PVCs that fail, are overdue, or were not restored. Pure. */
import { knownRows, knownValue } from "../../../base/reading";
import type { JudgedFault } from "../../rules/judge";
import { BACKUP_ANNOTATION } from "../../contract/backups";
import { ownCommand } from "../../../contract/commands";
import { plural, shortList } from "../../../contract/plural";
import { explainCheckFaults } from "./backupFaults";
import {
  pvcRowNames,
  pvcsSubcommand,
  joinPvcRows,
  mayHaveUnseenBackups,
  owedPvcNames,
} from "../../../pvcs/commands/status/rows";
import { MAX_FINDING_NAMES, asNote } from "../../../commands/status/findings/finding";
import type { StackFinding } from "../../../commands/status/findings/finding";
import type { ObservedStack } from "../../../commands/status/findings/observedStack";

export function findPvcBackupFaults({ apps }: ObservedStack): StackFinding[] {
  const { faults = [] } = knownValue(apps?.backups) ?? {};
  const gone = knownRows(apps?.pvcs).flatMap(({ claim, data }) => (data === "gone" ? claim : []));
  const owed = owedPvcNames(apps);
  // pvcs/commands/status/findings.ts names the cause of these faults.
  const followsFromData = (one: JudgedFault): boolean =>
    "claim" in one &&
    one.kind !== "writer" &&
    (gone.includes(one.claim) || owed.includes(one.claim));
  const lost = knownRows(apps?.lostVolumes);
  const withoutLostVolume = (one: JudgedFault): JudgedFault =>
    one.kind === "replaced" && lost.includes(one.released ?? "")
      ? { ...one, released: undefined }
      : one;
  return explainCheckFaults(faults.filter((one) => !followsFromData(one)).map(withoutLostVolume));
}

/** The PVCs that have neither a backup nor an exclusion, unless another finding says why. */
export function findUnsavedPvcs({ apps, giteaClaim }: ObservedStack): StackFinding[] {
  if (apps === undefined || mayHaveUnseenBackups(apps)) return [];
  const backups = knownValue(apps.backups);
  const withFault = (backups?.faults ?? []).flatMap((one) => ("claim" in one ? one.claim : []));
  // `up` fills Gitea again.
  const leftOut = [giteaClaim, ...withFault, ...knownRows(apps.excludedPvcs)];
  const unsaved = pvcRowNames(
    joinPvcRows(apps).filter(
      ({ claim, data, state, newest }) =>
        !newest && state !== "excluded" && data !== "gone" && !leftOut.includes(claim),
    ),
  );
  if (unsaved.length === 0) return [];
  const object = unsaved.length === 1 ? unsaved.join() : plural(unsaved.length, "PVC");
  const names = shortList(MAX_FINDING_NAMES, unsaved);
  if (backups !== undefined) {
    const remedy = `To make one now: ${pvcsSubcommand("backup", [])}`;
    return [asNote("unsaved", object, `The bucket has no backup of ${names} yet.`, remedy)];
  }
  return [
    asNote(
      "unsaved",
      object,
      `Nothing backs up the data of ${names}.`,
      `To add backups: ${ownCommand("backup setup")}`,
      `If a PVC needs none, give it the annotation ${BACKUP_ANNOTATION}: "false".`,
    ),
  ];
}
