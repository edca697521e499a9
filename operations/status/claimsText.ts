/** The claims of a status in words. Pure. */
import { knownRows, knownValue } from "../../base/reading";
import type { ClaimStatus } from "../../clients/apps/claims";
import { isSeenToBeGone } from "../../clients/apps/localData";
import type { BackupCheckResult, DailyCheck } from "../../clients/k8up/dailyCheck";
import type { ClaimBackup } from "../../clients/k8up/health";
import { CLAIM_BACKUPS_PAGE } from "../../contract/claimBackups";
import { ownCommand } from "../../contract/commands";
import { list, plural, shortList } from "../../contract/plural";
import type { AppsStatus } from "../../observation/apps";
import {
  adviseRestoreFirst,
  claimRowNames,
  claimRowNamespace,
  claimsSubcommand,
  hasDailyCheck,
  joinClaimRows,
  mayAwaitRestore,
  mayHaveUnseenBackups,
} from "./findings/claimRows";
import type { ClaimRow } from "./findings/claimRows";
import { roundedAge } from "./volumesText";

const MAX_NAMES = 12;

export const CLAIM_COLUMNS = ["PVC", "SIZE", "DATA", "SECOND HOST"];

const COPY = { yes: "has a replica", no: "no replica", degraded: "degraded", unknown: "unknown" };

export function claimTableRow({ claim, size, storage, place, ...data }: ClaimStatus): string[] {
  const places = {
    local: `${place} on ${list(data.lostWith)}`,
    stranded: "a former worker",
    ceph: `pool ${place}`,
    other: place || "unknown",
  };
  const absence = isSeenToBeGone(data) ? "gone" : "out of reach";
  const where = data.foundOn ? `${data.foundOn}, cut off` : places[storage];
  return [claim, size, data.data === "gone" ? absence : where, COPY[data.copy]];
}

const namesOf = (claims: readonly { claim: string }[]): string =>
  shortList(MAX_NAMES, claimRowNames(claims));

/** One line for each hypervisor whose loss takes the data of claims along. */
export function describeLostClaims(all: readonly ClaimStatus[]): string {
  const claims = all.filter(({ data }) => data !== "gone");
  const hosts = [...new Set(claims.flatMap(({ lostWith }) => lostWith))].sort();
  const lines = hosts.map((host) => {
    const lost = claims.filter(({ lostWith }) => lostWith.includes(host));
    return `${host} has the only copy of ${plural(lost.length, "PVC")}: ${namesOf(lost)}`;
  });
  return lines.join("\n");
}

/** The cell of the table: `3h ago`. */
export function backupAgeCell(
  { state, newest, isRestored }: ClaimBackup = { state: "unscheduled" },
  now = Date.now(),
): string {
  if (newest !== undefined) return formatAge(newest, now);
  if (state === "excluded") return "excluded";
  // K8up lists the backup that has filled it only after its next one.
  return isRestored ? "restored" : "none";
}

/** The last result and its age. Its faults are findings. */
export function describeDailyCheck({ job, result }: DailyCheck = {}, now = Date.now()): string {
  if (job === undefined) return "";
  const title = "Daily check of the backups:";
  if (result === undefined) return `${title} none has ended yet.`;
  const outcome = result.faults.length === 0 ? "good" : "failed";
  return `${title} ${outcome}, ${formatAge(result.time, now)}. ${describeCall(result)}`;
}

function describeCall({ isUrlCalled, isCallConfirmed }: BackupCheckResult): string {
  if (isCallConfirmed) return "It has called your URL.";
  return isUrlCalled ? "The call of your URL is not confirmed." : "It has called no URL.";
}

function formatAge(time: string, now: number): string {
  const [count, unit] = roundedAge(time, now);
  return `${count}${unit.charAt(0)} ago`;
}

const listNamespaces = (rows: readonly ClaimRow[]): string[] => [
  ...new Set(rows.map(claimRowNamespace)),
];

const addBackups = (namespaces: readonly string[]): string =>
  ownCommand(["backup setup", ...namespaces.map((name) => `-n ${name}`)].join(" "));

/** The lines below the table: how the claims without a backup get one. They are no findings. */
export function adviseOnMissingBackups(apps: AppsStatus): string[] {
  if (mayHaveUnseenBackups(apps)) return [];
  const backups = knownValue(apps.backups);
  if (backups === undefined) {
    // With the daily check, the claims are a finding.
    if (hasDailyCheck(apps)) return [];
    return [
      "No backup of these PVCs is known. A backup of the cluster lacks their data.",
      `To add backups: ${CLAIM_BACKUPS_PAGE}`,
    ];
  }
  const rows = joinClaimRows(apps).filter((row) => row.data !== "gone");
  const lines: string[] = [];
  if (backups.outdated.length > 0) {
    lines.push(
      "These backups do not notice unreadable files, and a deleted PVC can stop them.",
      "To renew their schedule, run:",
      `  ${addBackups(backups.outdated)}`,
    );
  }
  const fresh = rows.filter(
    (row) =>
      row.state === "scheduled" &&
      mayAwaitRestore(row) &&
      !row.lastFailure &&
      !row.obstacle &&
      !row.skipped,
  );
  if (fresh.length > 0) {
    lines.push(
      `This cluster knows of no backup of ${namesOf(fresh)} yet.`,
      ...(knownRows(apps.strayDirectories).length > 0
        ? ["If a PVC is empty, its data may be in a directory below. Bring that back first."]
        : adviseRestoreFirst(fresh)),
      "Otherwise, to make one now:",
      `  ${claimsSubcommand("backup", listNamespaces(fresh))}`,
    );
  }
  return lines;
}
