/**
 * Tells the backups of the cluster from those of one that a recovery has replaced, and that ran on.
 * After a restore, both have the same CA. A rehearsal of `recover` leaves the same facts, so the
 * owner chooses between two clusters that have run side by side. Pure.
 */
import { formatSnapshotTime } from "../../../clients/backups/history";
import type { VmMark } from "../../../contract/vmMarks";
import { isBackupName } from "../../../observation/backups";
import { clusterBackupTime } from "../../status/findings/clusterBackups";
import { refuseRecovery } from "../../terminal/errors";

export interface ClusterBackupName {
  /** `20270102T030500Z.tar.gz.age`. Names sort by time. */
  name: string;
  /**
   * Of a backup in the store: the UID of its cluster, or UID.SECONDS with the time of its last
   * restore.
   */
  identity?: string;
  /** Of a backup in the store: what its cluster knew of replaced VMs. */
  marks?: readonly VmMark[];
  /** Of a backup on a host. */
  host?: string;
}

/** Times are seconds since the epoch. */
export interface AbandonedController {
  host: string;
  /** Undefined if only the owner's word tells of its end. Then no backup is distrusted. */
  since?: number | undefined;
  lastWrite: number;
}

/** A guest writes to its image only now and then. */
const WRITE_BACK_SECONDS = 60;

/** Later backups on its host are copies of those of the site, which has used the host again. */
export const lastOwnBackupSeconds = ({ lastWrite }: AbandonedController): number =>
  lastWrite + WRITE_BACK_SECONDS;

/**
 * Its own backups between these times get other names. The `chosen` one keeps its name, and so do
 * the earlier ones, so that a repeated recovery finds it again.
 */
export function findAbandonedPeriod(
  controller: AbandonedController,
  chosen: string | undefined,
): { since: number; until: number } {
  const until = lastOwnBackupSeconds(controller);
  const taken = chosen !== undefined && isBackupName(chosen) ? clusterBackupSeconds(chosen) : 0;
  return { since: Math.max(controller.since ?? until, taken <= until ? taken : 0), until };
}

/** What the store shows of one identity. Times are seconds since the epoch. */
interface StoredCluster {
  identity: string;
  uid: string;
  /** 0 if it was never restored. */
  restored: number;
  /** The first backup with this UID. */
  first: number;
  /** Its last mark, or 0. */
  marked: number;
}

const madeAt = (name: string): number => Date.parse(clusterBackupTime(name));

export const clusterBackupSeconds = (name: string): number => madeAt(name) / 1000;

/**
 * `all` leaves out what abandoned controllers have left on their hosts. `own` also leaves out the
 * backups of replaced clusters in the bucket, unless a host of the site has them. Each list keeps
 * the order of `listed`.
 */
export function separateClusterLines<T extends ClusterBackupName>(
  listed: readonly T[],
  abandoned: readonly AbandonedController[] = [],
): { all: T[]; own: T[]; replaced: T[] } {
  const apart = listed.filter(({ name, host }) =>
    abandoned.some((one) => {
      const made = clusterBackupSeconds(name);
      return one.host === host && made > (one.since ?? made) && made <= lastOwnBackupSeconds(one);
    }),
  );
  const all = listed.filter((one) => !apart.includes(one));
  const clusters = listStoredClusters(all);
  // A host without an abandoned controller has only backups of the site's own cluster.
  const ofSite = all.filter(
    ({ identity, host }) => !identity && !abandoned.some((one) => one.host === host),
  );
  const replaced = all.filter((one) => isReplaced(one, clusters, hasBackup(apart, one)));
  const own = all.filter((one) => hasBackup(ofSite, one) || !hasBackup(replaced, one));
  return { all, own, replaced };
}

/** Leaves out the backups of replaced clusters. `listed`: the newest first. */
export function chooseClusterLine<T extends ClusterBackupName>(
  listed: readonly T[],
  abandoned: readonly AbandonedController[] = [],
): { own: T[]; remarks: string[] } {
  const { all, own, replaced } = separateClusterLines(listed, abandoned);
  refuseTwoClusters(all, replaced);
  // The end of an abandoned controller can be a guess, so the owner learns of its backup too.
  const newest = listed[0]?.name ?? "";
  const remarks = newest === (own[0]?.name ?? "") ? [] : [offerReplacedCluster(newest)];
  return { own, remarks: [...remarks, ...offerLaterCluster(own)] };
}

/** Each recovery or restore makes the choice, so only the backups since the last one count. */
function refuseTwoClusters(
  all: readonly ClusterBackupName[],
  replaced: readonly ClusterBackupName[],
): void {
  const clusters = listStoredClusters(all);
  const lastChoice = Math.max(...clusters.flatMap(({ restored, marked }) => [restored, marked]));
  const isSince = ({ name }: ClusterBackupName): boolean =>
    clusterBackupSeconds(name) >= lastChoice;
  if (!replaced.some(isSince)) return;
  const offers = clusters.flatMap((cluster) => {
    const last = all.find(({ identity }) => identity === cluster.identity);
    if (last === undefined || !isSince(last)) return [];
    return `For the cluster ${describeOrigin(cluster)}, add: --backup ${last.name}`;
  });
  refuseRecovery(
    "the bucket has backups of two clusters that have run at the same time. Either a recovery " +
      "was a rehearsal, or the cluster that it has replaced has come back",
    offers.join("\n  "),
  );
}

function describeOrigin({ restored, first }: StoredCluster): string {
  const time = formatSnapshotTime(new Date(1000 * (restored || first)).toISOString());
  return restored > 0 ? `that was restored at ${time}` : `that has had backups since ${time}`;
}

const offerReplacedCluster = (backup: string): string =>
  "Passed over: newer backups of a cluster that a restore had replaced. If that cluster is " +
  `the right one, add: --backup ${backup}`;

const hasBackup = (all: readonly ClusterBackupName[], { name }: ClusterBackupName): boolean =>
  all.some((one) => one.name === name);

/** Names a cluster with another UID that may have replaced that of the newest backup. */
function offerLaterCluster(all: readonly ClusterBackupName[]): string[] {
  const clusters = listStoredClusters(all);
  const clusterOf = (backup: ClusterBackupName): StoredCluster | undefined =>
    clusters.find(({ identity }) => identity === backup.identity);
  // A host can have a copy of the newest backup, which has no identity.
  const own = all.flatMap((one) => (one.name === all[0]?.name ? (clusterOf(one) ?? []) : []))[0];
  if (own === undefined) return [];
  const began = ({ first, restored }: StoredCluster): number => Math.max(first, restored);
  const later = all.find((one) => {
    const other = clusterOf(one) ?? own;
    const isLater = began(other) > began(own) || other.marked > own.marked;
    return other.uid !== own.uid && isLater;
  });
  if (later === undefined) return [];
  return [
    "The bucket also has backups of a cluster that may have begun later. If that cluster is " +
      `the right one, add: --backup ${later.name}`,
  ];
}

/**
 * Whether a recovery that its cluster does not know had happened when the backup was made.
 * `isApart`: the host of an abandoned controller has it too.
 */
function isReplaced(
  backup: ClusterBackupName,
  clusters: readonly StoredCluster[],
  isApart: boolean,
): boolean {
  const { name, identity } = backup;
  const own = clusters.find((one) => one.identity === identity);
  if (own === undefined) return false;
  const made = clusterBackupSeconds(name);
  const isAfterOwn = (seconds: number): boolean => seconds > own.restored && seconds < made;
  return clusters.some(({ uid, restored, marked }) => {
    if (uid === own.uid) return isAfterOwn(restored);
    // A cluster with another UID has replaced this one if this one was there first.
    const isFirst = own.first < marked || isApart;
    return isAfterOwn(marked) && marked > lastMarkSeconds(backup) && isFirst;
  });
}

const lastMarkSeconds = ({ marks = [] }: ClusterBackupName): number =>
  Math.max(0, ...marks.map(({ at }) => at));

function listStoredClusters(all: readonly ClusterBackupName[]): StoredCluster[] {
  const identities = [...new Set(all.flatMap(({ identity }) => identity ?? []))];
  return identities.map((identity) => {
    const [uid = "", restored = "0"] = identity.split(".");
    const ofUid = all.filter((one) => one.identity === uid || one.identity?.startsWith(`${uid}.`));
    const [firstName = ""] = ofUid.map(({ name }) => name).sort();
    const own = ofUid.filter((one) => one.identity === identity);
    return {
      identity,
      uid,
      restored: Number(restored),
      first: clusterBackupSeconds(firstName),
      marked: Math.max(...own.map(lastMarkSeconds)),
    };
  });
}
