/** What `status` says of the backups of claims. Pure. */
import type { ClaimStatus } from "../../clients/apps/claims";
import type { ClaimBackup } from "../../clients/k8up/health";
import { formatSnapshotTime } from "../../clients/k8up/history";
import type { K8upRun } from "../../clients/k8up/objects";
import { describeBackupObstacle } from "../../clients/k8up/obstacles";
import { CLAIM_BACKUPS_PAGE } from "../../contract/claimBackups";
import { ownCommand } from "../../contract/commands";
import { DOCS } from "../../contract/manual";
import { shortList } from "../../contract/plural";
import { GITEA_CLAIM } from "../../provider/operations";
import type { AppsStatus } from "../../provider/operations";

const MAX_NAMES = 12;
const UNSCHEDULED: ClaimBackup = { state: "unscheduled" };

const command = (name: string, words: readonly string[]): string =>
  ownCommand(["claims", name, ...words].join(" "));

const namespacesOf = (claims: readonly string[]): string[] => [
  ...new Set(claims.map((claim) => claim.replace(/\/.*/, ""))),
];

/** The names of the matching claims. Gitea's needs no backup: `up` pushes the repository again. */
function select(
  { claims, backups }: AppsStatus,
  matches: (claim: ClaimStatus & ClaimBackup) => boolean,
): string[] {
  return claims
    .map((one) => ({ ...one, ...(backups?.claims[one.claim] ?? UNSCHEDULED) }))
    .filter((one) => !(isGiteaClaim(one) && one.state === "unscheduled") && matches(one))
    .map(({ claim }) => claim);
}

const isScheduled = (state: ClaimBackup["state"]): boolean =>
  state === "scheduled" || state === "overdue";

const isGiteaClaim = ({ claim }: ClaimStatus): boolean => claim.endsWith(`/${GITEA_CLAIM}`);

/** The cell of the table: `3h ago`. */
export function backupAgeCell(
  { state, newest }: ClaimBackup = UNSCHEDULED,
  now = Date.now(),
): string {
  if (newest === undefined) return state === "excluded" ? "excluded" : "none";
  const minutes = Math.max(0, Math.floor((now - Date.parse(newest)) / 60_000));
  if (minutes < 120) return `${minutes}m ago`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours}h ago` : `${Math.floor(hours / 24)}d ago`;
}

/** The lines below the table: how the claims without a backup get one. They are no findings. */
export function adviseOnMissingBackups(apps: AppsStatus): string[] {
  if (apps.backups === undefined) {
    return [
      "No backup of these claims is known. A backup of the cluster lacks their data.",
      `To add backups: ${CLAIM_BACKUPS_PAGE}`,
    ];
  }
  const lines: string[] = [];
  const unscheduled = select(apps, ({ state, data }) => state === "unscheduled" && data !== "gone");
  if (unscheduled.length > 0) {
    const options = namespacesOf(unscheduled).map((namespace) => `-n ${namespace}`);
    lines.push(
      `Nothing backs up ${shortList(MAX_NAMES, unscheduled)}. To change that, run this and up:`,
      `  ${command("add-backups", options)}`,
    );
  }
  if (apps.backups.outdated.length > 0) {
    lines.push(
      "These backups do not notice unreadable files, and a deleted claim can stop them.",
      "To renew their schedule, run this and up:",
      `  ${command(
        "add-backups",
        apps.backups.outdated.map((name) => `-n ${name}`),
      )}`,
    );
  }
  const fresh = select(
    apps,
    ({ state, data, newest, unrestored, isRestored, lastFailure, obstacle }) =>
      isScheduled(state) &&
      data !== "gone" &&
      !newest &&
      !unrestored &&
      !isRestored &&
      !lastFailure &&
      !obstacle,
  );
  if (fresh.length > 0) {
    lines.push(
      `This cluster knows of no backup of ${shortList(MAX_NAMES, fresh)} yet. To make one now:`,
      `  ${command("backup", namespacesOf(fresh))}`,
      "If it replaces a lost cluster, bring the data back instead:",
      `  ${command("restore", fresh)}`,
    );
  }
  return lines;
}

/** The lines below the claims whose data is gone. */
export function adviseOnGoneClaims(apps: AppsStatus): string[] {
  const gone = select(apps, ({ data }) => data === "gone");
  // The repository can have backups that the cluster does not list.
  const saved = select(
    apps,
    ({ data, state, newest }) => data === "gone" && (isScheduled(state) || newest !== undefined),
  );
  const unsaved = gone.filter((claim) => !saved.includes(claim));
  const lines: string[] = [];
  if (apps.claims.some((one) => isGiteaClaim(one) && one.data === "gone")) {
    lines.push(
      "To bring Gitea back, set gitops.seeds.gitea.node to a worker that runs. Then:",
      `  ${ownCommand("up")}`,
    );
  }
  if (saved.length > 0)
    lines.push("To bring the data back from the backups:", `  ${command("restore", saved)}`);
  if (unsaved.length > 0) {
    lines.push(
      `This cluster knows of no backup of ${shortList(MAX_NAMES, unsaved)}. See:`,
      `  ${DOCS}/recovery.md#the-data-of-a-lost-disk`,
    );
  }
  return lines;
}

const retry = (namespace: string): string =>
  `To repeat it and see the cause:\n${command("backup", [namespace])}`;

/** The trouble of one claim, which can also stop the backups of its neighbours. */
function describeTrouble(apps: AppsStatus, { claim, data, storage, place }: ClaimStatus): string[] {
  const { state, obstacle, isDeleted, lastFailure, unrestored, keptUntil } =
    apps.backups?.claims[claim] ?? UNSCHEDULED;
  const [namespace = "", name = ""] = claim.split("/");
  if (isDeleted && state === "excluded") {
    return [
      `${claim} is deleted, but still in use. It gets no backups.\n` +
        `To see its pods:\nkubectl -n ${namespace} describe pvc ${name}`,
    ];
  }
  if (isDeleted) {
    return [
      `${claim} is deleted, and blocks the backups of its namespace.\n` +
        `To let it go now:\n${command("backup", [namespace])}`,
    ];
  }
  if (obstacle) return [describeBackupObstacle(claim, obstacle)];
  if (data === "gone" && storage === "local" && isScheduled(state)) {
    const blocked = select(
      apps,
      (one) =>
        one.claim.startsWith(`${namespace}/`) &&
        one.place === place &&
        one.data !== "gone" &&
        isScheduled(one.state),
    );
    if (blocked.length === 0) return [];
    return [
      `${claim} has lost its volume. Restore it, or delete it.\n` +
        `Until then, K8up cannot back up ${shortList(MAX_NAMES, blocked)}.`,
    ];
  }
  if (lastFailure === undefined) return [];
  const cause = lastFailure === "incomplete" ? ": some files were unreadable" : "";
  const limit = unrestored ? "" : describePruning("Its last good backup", keptUntil);
  return [`The last backup of ${claim} has failed${cause}.${limit}\n${retry(namespace)}`];
}

const describeUnrestored = (claim: string, { unrestored = "", keptUntil }: ClaimBackup): string =>
  `${claim}: last backed up ${formatSnapshotTime(unrestored)}` +
  describePruning("That backup", keptUntil);

/** A further line, or nothing if no schedule prunes the backup. */
function describePruning(backup: string, keptUntil: string | undefined): string {
  if (keptUntil === undefined) return "";
  return Date.parse(keptUntil) > Date.now()
    ? `\n${backup} can be restored at least until ${formatSnapshotTime(keptUntil)}.`
    : `\nThe next pruning may remove ${backup.toLowerCase()}.`;
}

const describeUnfinished = ({ namespace, name, created }: K8upRun): string =>
  `The backup of ${formatSnapshotTime(created)} has not ended, and pruning waits for it.\n` +
  `To see its progress:\nkubectl -n ${namespace} logs -l k8upjob --prefix\n` +
  `If it hangs, end it:\nkubectl -n ${namespace} delete backups.k8up.io ${name}`;

/** The findings, each with its remedy in further lines. */
export function claimBackupWarnings(apps: AppsStatus): string[] {
  if (apps.backups === undefined) return [];
  const { claims, failed, causes, unfinished, failedPrunes, restoring, withFormerSnapshots } =
    apps.backups;
  const overdue = select(apps, ({ state, data }) => state === "overdue" && data !== "gone");
  const replaced = select(
    apps,
    ({ claim, unrestored, data }) =>
      unrestored !== undefined && data !== "gone" && !restoring.includes(claim),
  );
  const warnings = [
    ...apps.claims.flatMap((claim) => describeTrouble(apps, claim)),
    ...withFormerSnapshots.map(
      (name) =>
        `K8up lists the backups of ${name} under a former address.\n` +
        "To list them anew, which deletes no backup:\n" +
        `kubectl -n ${name} delete snapshots.k8up.io --all\n${command("backup", [name])}`,
    ),
    ...failed.map((name) =>
      [`The last backup in ${name} has failed.`, causes[name], retry(name)]
        .filter(Boolean)
        .join("\n"),
    ),
    ...namespacesOf(overdue).map((name) => {
      const own = overdue.filter((claim) => claim.startsWith(`${name}/`));
      const run = unfinished.find(({ namespace }) => namespace === name);
      const remedy = run ? `\n${describeUnfinished(run)}` : ` ${retry(name)}`;
      return `The backup of ${shortList(MAX_NAMES, own)} is overdue.${remedy}`;
    }),
    ...failedPrunes.map(
      (name) =>
        `The last pruning of the backups of ${name} has failed. For details:\n` +
        `kubectl -n ${name} describe prunes`,
    ),
    ...restoring.map(
      (claim) =>
        `The restore of ${claim} has not ended. Unless it still runs, repeat it:\n` +
        command("restore", [claim]),
    ),
  ];
  if (replaced.length === 0) return warnings;
  const lines = [
    "These claims have new volumes, without the data of their earlier backups:",
    ...replaced.map((claim) => describeUnrestored(claim, claims[claim] ?? UNSCHEDULED)),
    ...replaced
      .filter((claim) => claims[claim]?.hasReleased)
      .map(
        (claim) =>
          `Its released volume may be newer. Try it first:\n${ownCommand(`reattach ${claim}`)}`,
      ),
    "Restore the backups before the schedule prunes them:",
    command("restore", replaced),
    "Or keep the present data:",
    command("accept", replaced),
  ];
  return [...warnings, lines.join("\n")];
}
