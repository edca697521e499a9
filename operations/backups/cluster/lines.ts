/**
 * Tells the backups of the cluster from those of one that a recovery has replaced, and that ran on.
 * After a restore, both have the same CA. Pure.
 */
import { DAY_MS } from "../../../base/wait";
import type { VmMark } from "../../../contract/vmMarks";
import { clusterBackupTime } from "../../status/findings/clusterBackups";
import { refuseRecovery } from "../../terminal/errors";

/** If the replaced cluster has run on for so much longer, the restore may have been a trial. */
const OUTLIVED_MS = 2 * DAY_MS;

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

/** `since`: in seconds since the epoch. */
export interface AbandonedController {
  host: string;
  since: number;
}

const madeAt = (name: string): number => Date.parse(clusterBackupTime(name));

export const clusterBackupSeconds = (name: string): number => madeAt(name) / 1000;

/** Leaves out the backups of replaced clusters. `listed`: the newest first. */
export function chooseClusterLine<T extends ClusterBackupName>(
  listed: readonly T[],
  abandoned: readonly AbandonedController[] = [],
): { own: T[]; remark?: string } {
  const all = listed.filter(({ name, host }) =>
    abandoned.every((one) => one.host !== host || clusterBackupSeconds(name) <= one.since),
  );
  const own = all.filter((one) => !isOfReplacedCluster(one, all));
  const newest = all[0]?.name ?? "";
  const newestOwn = own[0]?.name ?? "";
  if (newest === newestOwn) return { own };
  // With its controller abandoned, the replaced cluster is known not to be the site's.
  if (abandoned.length === 0 && madeAt(newest) - madeAt(newestOwn) > OUTLIVED_MS) {
    refuseRecovery(
      "the store has backups of two clusters: a restored one, and the one that it has replaced",
      `For the restored one, add: --backup ${newestOwn}\n  For the other: --backup ${newest}`,
    );
  }
  const remark =
    "Passed over: newer backups of a cluster that a restore had replaced. If that cluster is " +
    `the right one, add: --backup ${newest}`;
  return { own, remark };
}

/** Whether a recovery that its cluster does not know had happened when the backup was made. */
export function isOfReplacedCluster(
  backup: ClusterBackupName,
  all: readonly ClusterBackupName[],
): boolean {
  const { name, identity } = backup;
  // A host without an abandoned controller has only backups of the site's own cluster.
  if (all.some((one) => one.name === name && one.identity === undefined)) return false;
  const own = parseIdentity(identity);
  const made = clusterBackupSeconds(name);
  const isAfterOwn = (seconds: number): boolean => seconds > own.restored && seconds < made;
  return all.some((one) => {
    const other = parseIdentity(one.identity);
    if (other.uid === own.uid) return isAfterOwn(other.restored);
    // A cluster with another UID has replaced this one if this one was there first.
    const since = lastMarkSeconds(one);
    const isFirst = (): boolean => firstBackupSeconds(own.uid, all) < since;
    return isAfterOwn(since) && since > lastMarkSeconds(backup) && isFirst();
  });
}

/** The cluster that has begun last, by a restore or in place of another. Undefined if none has. */
export function findLatestClusterLine(
  all: readonly ClusterBackupName[],
): { identity: string; since: number } | undefined {
  const identities = [...new Set(all.flatMap(({ identity }) => identity ?? []))];
  const lines = identities.map((identity) => {
    const { uid, restored } = parseIdentity(identity);
    const first = firstBackupSeconds(uid, all);
    const isSuccessor = identities.some(
      (other) => firstBackupSeconds(parseIdentity(other).uid, all) < first,
    );
    return { identity, since: restored || (isSuccessor ? first : 0) };
  });
  return lines.filter(({ since }) => since > 0).sort((a, b) => b.since - a.since)[0];
}

const lastMarkSeconds = ({ marks = [] }: ClusterBackupName): number =>
  Math.max(0, ...marks.map(({ at }) => at));

function firstBackupSeconds(uid: string, all: readonly ClusterBackupName[]): number {
  const own = all.filter(({ identity }) => identity && parseIdentity(identity).uid === uid);
  return Math.min(...own.map(({ name }) => clusterBackupSeconds(name)));
}

function parseIdentity(identity = ""): { uid: string; restored: number } {
  const [uid = "", seconds = "0"] = identity.split(".");
  return { uid, restored: Number(seconds) };
}
