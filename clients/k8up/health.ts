/** Observes the backups of all claims, for `status`. */
import { DAY_MS } from "../../base/wait";
import { RESTORED_SNAPSHOT, RESTORING_CLAIM } from "../../contract/claimBackups";
import { getOrCreate } from "../../contract/collections";
import { ONE_PAGE } from "../kube/objectClient";
import type { ObjectApi } from "../kube/objectClient";
import {
  isEphemeralClaim,
  isVolumeReleased,
  listPersistentVolumes,
  listVolumeClaims,
  pvcTitle,
} from "../kube/volumes";
import { divideClaimHistory, volumeDataSince } from "./history";
import type { ClaimSnapshot } from "./history";
import {
  K8UP_API,
  claimPathInSnapshot,
  isExcludedFromBackups,
  listBackupSchedules,
  listK8upSnapshots,
  parseK8upRun,
  resticRepository,
} from "./objects";
import type { BackupSchedule, K8upRun, K8upSnapshot } from "./objects";

const HOUR_MS = DAY_MS / 24;
/** How long a backup may take after its time. */
const GRACE_MS = 6 * HOUR_MS;

export interface ClaimBackup {
  /** `unscheduled`: its namespace has no schedule. `excluded`: by an annotation, or ephemeral. */
  state: "scheduled" | "overdue" | "unscheduled" | "excluded";
  /** The time of the newest backup of its present volume. Absent: the cluster knows of none. */
  newest?: string;
  /** The time of the last backup of an earlier volume, which nobody has restored or declined. */
  unrestored?: string;
  /** Present with `unrestored` if the claim has a released volume. */
  hasReleased?: true;
  /** Present if a restore has filled its volume. */
  isRestored?: true;
}

export interface ClaimBackups {
  /** By NAMESPACE/NAME of each bound claim. */
  claims: Record<string, ClaimBackup>;
  /** The namespaces whose last backup has failed, and those whose last pruning has. */
  failed: string[];
  failedPrunes: string[];
  /** The claims whose restore has not ended. */
  restoring: string[];
  /** The namespaces with snapshots of a former address, which can keep K8up from listing others. */
  withFormerSnapshots: string[];
}

/** Takes six requests. Undefined after the first one, if no namespace has a schedule. */
export async function observeClaimBackups(
  objects: ObjectApi,
  now = Date.now(),
): Promise<ClaimBackups | undefined> {
  const schedules = await listBackupSchedules(objects);
  if (schedules.length === 0) return undefined;
  const [snapshots, backups, prunes, claims, volumes] = await Promise.all([
    listK8upSnapshots(objects),
    objects.list(`${K8UP_API}/backups`, ONE_PAGE),
    objects.list(`${K8UP_API}/prunes`, ONE_PAGE),
    listVolumeClaims(objects),
    listPersistentVolumes(objects),
  ]);
  const byPath = groupByPath(snapshots.filter((one) => !isOfFormerRepository(one, schedules)));
  const byName = new Map(volumes.map((volume) => [volume.metadata.name, volume]));
  const released = volumes.filter(isVolumeReleased).map(({ spec }) => pvcTitle(spec.claimRef));
  const found: ClaimBackups["claims"] = {};
  for (const claim of claims) {
    const volume = byName.get(claim.spec.volumeName);
    if (volume === undefined) continue;
    const { namespace, name } = claim.metadata;
    const ofClaim = byPath.get(namespace + claimPathInSnapshot(name)) ?? [];
    const history = divideClaimHistory(ofClaim, volume);
    const newest = history.own.at(-1)?.time;
    const unrestored = history.unrestored.at(-1)?.time;
    const since = Math.max(volumeDataSince(volume), newest ? Date.parse(newest) : 0);
    const own = schedules.filter((one) => one.namespace === namespace);
    const isExcluded = isExcludedFromBackups(claim) || isEphemeralClaim(claim);
    found[pvcTitle(claim.metadata)] = {
      state: isExcluded ? "excluded" : judgeSchedules(own, since, now),
      ...(newest && { newest }),
      ...(unrestored && !isExcluded && { unrestored }),
      ...(unrestored && released.includes(pvcTitle(claim.metadata)) && { hasReleased: true }),
      ...(RESTORED_SNAPSHOT in volume.metadata.annotations && { isRestored: true }),
    };
  }
  const restoring = [...claims, ...volumes].flatMap(
    ({ metadata }) => metadata.annotations[RESTORING_CLAIM] ?? [],
  );
  const former = snapshots.filter((one) => isOfFormerRepository(one, schedules));
  return {
    claims: found,
    failed: findFailing(backups.map(parseK8upRun), schedules),
    failedPrunes: findFailing(prunes.map(parseK8upRun), schedules),
    restoring: [...new Set(restoring)],
    withFormerSnapshots: [...new Set(former.map(({ namespace }) => namespace))],
  };
}

/** K8up never removes the objects of a repository that it no longer uses. */
function isOfFormerRepository(
  { namespace, repository }: K8upSnapshot,
  schedules: readonly BackupSchedule[],
): boolean {
  const used = schedules.filter((one) => one.namespace === namespace).map(resticRepository);
  return used.length > 0 && used.every((one) => one !== undefined && one !== repository);
}

/** By NAMESPACE/data/CLAIM. */
function groupByPath(snapshots: readonly K8upSnapshot[]): Map<string, ClaimSnapshot[]> {
  const groups = new Map<string, ClaimSnapshot[]>();
  for (const { id, date: time, namespace, paths } of snapshots) {
    for (const path of paths) getOrCreate(groups, namespace + path, () => []).push({ id, time });
  }
  return groups;
}

/** `since`: from when on the claim has had no backup. */
function judgeSchedules(
  schedules: readonly BackupSchedule[],
  since: number,
  now: number,
): ClaimBackup["state"] {
  if (schedules.length === 0) return "unscheduled";
  const isLate = ({ created, when }: BackupSchedule): boolean =>
    now > Math.max(since, Date.parse(created)) + longestPauseMs(when) + GRACE_MS;
  return schedules.some(isLate) ? "overdue" : "scheduled";
}

/** The time between two runs, rounded up to a day, a week, a month or a year. */
function longestPauseMs(when: string): number {
  if (when.startsWith("@every ")) {
    return Math.max(DAY_MS, Number(/([\d.]+)h/.exec(when)?.[1] ?? 0) * HOUR_MS);
  }
  const [, , day = "*", month = "*", weekday = "*"] = when.trim().split(/\s+/).slice(-5);
  if (/^@(yearly|annually)/.test(when) || month !== "*") return 366 * DAY_MS;
  if (when.startsWith("@monthly") || day !== "*") return 31 * DAY_MS;
  return when.startsWith("@weekly") || weekday !== "*" ? 7 * DAY_MS : DAY_MS;
}

/** The namespaces with a schedule whose newest finished run has failed. */
function findFailing(runs: readonly K8upRun[], schedules: readonly BackupSchedule[]): string[] {
  const finished = runs
    .filter(({ outcome }) => outcome !== "running")
    .sort((a, b) => Date.parse(a.created) - Date.parse(b.created));
  const last = new Map(finished.map(({ namespace, outcome }) => [namespace, outcome]));
  const namespaces = new Set(schedules.map(({ namespace }) => namespace));
  return [...namespaces].filter((namespace) => last.get(namespace) === "failed");
}
