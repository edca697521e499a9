/** Joins what is known of each claim's data and of its backups. Either can be unread. Pure. */
import { knownRows, knownValue } from "../../../base/reading";
import type { ClaimStatus } from "../../../clients/apps/claims";
import type { ClaimBackup } from "../../../clients/k8up/health";
import { ownCommand } from "../../../contract/commands";
import type { AppsStatus } from "../../../observation/apps";

export type ClaimRow = Partial<ClaimStatus> & ClaimBackup & { claim: string };

export function joinClaimRows(apps: AppsStatus): ClaimRow[] {
  const backups = knownValue(apps.backups);
  const located = new Map(knownRows(apps.claims).map((one) => [one.claim, one]));
  const names = new Set([...located.keys(), ...Object.keys(backups?.claims ?? {})]);
  return [...names].map((claim) => ({
    claim,
    state: "unscheduled",
    ...located.get(claim),
    ...backups?.claims[claim],
  }));
}

export const claimRowNames = (rows: readonly { claim: string }[]): string[] =>
  rows.map(({ claim }) => claim);

export const claimRowNamespace = ({ claim }: ClaimRow): string => claim.replace(/\/.*/, "");

export const hasBackupSchedule = ({ state }: ClaimRow): boolean =>
  state === "scheduled" || state === "overdue";

/** Whether `backup setup` has set the cluster up, even if no namespace has a schedule yet. */
export function hasDailyCheck({ dailyCheck }: AppsStatus): boolean {
  const { job, hasStore } = knownValue(dailyCheck) ?? {};
  return job !== undefined || hasStore === true;
}

/** Whether a read has failed that could have shown a backup. */
export const mayHaveUnseenBackups = ({ backups, gaps }: AppsStatus): boolean =>
  !backups.isRead || gaps.length > 0;

/** A new cluster lists no backups, so it cannot tell a new claim from a lost one. */
export const mayAwaitRestore = (row: ClaimRow): boolean =>
  hasBackupSchedule(row) &&
  row.data !== "gone" &&
  !row.newest &&
  !row.unrestored &&
  !row.isRestored;

export const claimsSubcommand = (name: string, words: readonly string[]): string =>
  ownCommand(["pvc", name, ...words].join(" "));

/** A restored cluster can also have such a claim, whose data has survived and is the newer one. */
export const adviseRestoreFirst = (rows: readonly ClaimRow[]): string[] => [
  "Only if a PVC is empty because its data was lost, first bring that back:",
  `  ${claimsSubcommand("restore", claimRowNames(rows))}`,
];
