/**
 * Tells the backups of the cluster from those of one that a restore has replaced, and that ran on.
 * Both have the same CA. Pure.
 */
import { DAY_MS } from "../../../base/wait";
import { clusterBackupTime } from "../../status/findings/clusterBackups";
import { refuseRecovery } from "../../terminal/errors";

/** If the replaced cluster has run on for so much longer, the restore may have been a trial. */
const OUTLIVED_MS = 2 * DAY_MS;

export interface ClusterBackupName {
  /** `20270102T030500Z.tar.gz.age`. Names sort by time. */
  name: string;
  /**
   * Of a backup in the store: the UID of its cluster, or UID.SECONDS with the time of its last
   * restore. A host of the site has only backups of the site's own cluster.
   */
  identity?: string;
}

const madeAt = (name: string): number => Date.parse(clusterBackupTime(name));

/** Leaves out the backups of replaced clusters. `all`: the newest first. */
export function chooseClusterLine<T extends ClusterBackupName>(
  all: readonly T[],
): { own: T[]; remark?: string } {
  const own = all.filter((one) => !isOfReplacedCluster(one, all));
  const newest = all[0]?.name ?? "";
  const newestOwn = own[0]?.name ?? "";
  if (newest === newestOwn) return { own };
  if (madeAt(newest) - madeAt(newestOwn) > OUTLIVED_MS) {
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

/** Whether a later restore of its cluster had happened when the backup was made. */
export function isOfReplacedCluster(
  { name, identity }: ClusterBackupName,
  all: readonly ClusterBackupName[],
): boolean {
  if (all.some((one) => one.name === name && one.identity === undefined)) return false;
  const own = parseIdentity(identity);
  const made = madeAt(name);
  return all
    .map((one) => parseIdentity(one.identity))
    .some(({ uid, restored }) => uid === own.uid && restored > own.restored && restored < made);
}

function parseIdentity(identity = ""): { uid: string; restored: number } {
  const [uid = "", seconds = "0"] = identity.split(".");
  return { uid, restored: Number(seconds) * 1000 };
}
