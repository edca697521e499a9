/** Finds the PVCs that nothing backs up, on a site that has backups. Pure. */
import { knownRows, knownValue } from "../../../base/reading";
import { ownCommand } from "../../../contract/commands";
import { plural, shortList } from "../../../contract/plural";
import { hasDailyCheck } from "./claimRows";
import { MAX_FINDING_NAMES, asFault } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";
import { listOpenCheckFaults } from "./superseded";

export function findUnscheduledClaims(stack: ObservedStack, now: number): StackFinding[] {
  const { apps } = stack;
  if (apps === undefined) return [];
  if (knownValue(apps.backups) === undefined && !hasDailyCheck(apps)) return [];
  const inOtherFindings = [
    ...listOpenCheckFaults(stack, now).filter(({ kind }) =>
      ["unscheduled", "claim"].includes(kind),
    ),
    ...knownRows(apps.claims).filter(({ data }) => data === "gone"),
  ].map(({ claim }) => claim);
  const claims = knownRows(apps.unscheduled).filter(
    (claim) => !inOtherFindings.includes(claim) && claim !== stack.giteaClaim,
  );
  if (claims.length === 0) return [];
  const names = shortList(MAX_FINDING_NAMES, claims);
  const flags = new Set(claims.map((claim) => `-n ${claim.replace(/\/.*/, "")}`));
  return [
    asFault(
      "backup",
      `backups of ${claims.length === 1 ? names : plural(claims.length, "PVC")}`,
      `Nothing backs up ${names}.`,
      "To change that:",
      ownCommand(["backup setup", ...flags].join(" ")),
      'If a PVC needs no backup, add the annotation k8up.io/backup: "false" to its manifest.',
    ),
  ];
}
