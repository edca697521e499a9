/**
 * Decides which cluster's backups are the site's, if the bucket has those of several. Pure.
 *
 *     cluster      marks   the state has kc1=1     the state is lost, or has kc1=0
 *     the first    none    replaced                the owner chooses
 *     restored     kc1=1   the site's              the owner chooses
 *
 * A higher generation alone proves nothing, because a rehearsal of `recover` leaves one too. So the
 * state or a disk must have that controller. Times only order the backups of the chosen cluster.
 */
import { formatSnapshotTime } from "../../rules/history";
import { isSuccessorOf } from "../../../recovery/contract/vmMarks";
import type { VmIdentity, VmMark } from "../../../recovery/contract/vmMarks";
import { clusterBackupTime } from "../findings/clusterBackups";
import { refuseRecovery } from "../../../commands/terminal/errors";

export interface ClusterBackupName {
  /** `20270102T030500Z.tar.gz.age`. Names sort by time. */
  name: string;
  /** Of a backup in the bucket: the UID of its cluster, or UID.SECONDS after a restore. */
  identity?: string;
  /** Of a backup in the bucket: what its cluster knew of replaced VMs. */
  marks?: readonly VmMark[];
  /** Of a backup on a host. */
  host?: string;
}

export interface KnownControllers {
  /** Those that the state or the disks of the site have. */
  own: readonly { name: string; identity: VmIdentity }[];
  /** The hosts that have an abandoned one. */
  abandonedOn: readonly string[];
}

/** The backups that one cluster has sent to the bucket. */
interface ClusterLine {
  identity: string;
  /** The newest first. */
  names: string[];
  marks: VmMark[];
}

/** `listed`: the newest first. */
export function listClusterLines(listed: readonly ClusterBackupName[]): ClusterLine[] {
  return [...new Set(listed.flatMap(({ identity }) => identity ?? []))].map((identity) => {
    const own = listed.filter((one) => one.identity === identity);
    const marks = own.flatMap((one) => one.marks ?? []);
    return { identity, names: own.map(({ name }) => name), marks };
  });
}

/** Returns the backups of the site's cluster, or refuses. `listed`: the newest first. */
export function chooseClusterLine<T extends ClusterBackupName>(
  listed: readonly T[],
  controllers: KnownControllers,
): { own: T[]; remarks: string[] } {
  const lines = listClusterLines(listed);
  const open = lines.filter((line) => !isReplaced(line, lines, controllers));
  // A backup on a host has no tags, so only the host tells whose it is.
  const untagged = listed.filter(({ name }) => !lines.some(({ names }) => names.includes(name)));
  const ofSite = untagged.filter(({ host = "" }) => !controllers.abandonedOn.includes(host));
  const unknown = untagged.filter(({ name }) => !ofSite.some((one) => one.name === name));
  const own = listed.filter((one) => ofSite.includes(one) || open[0]?.names.includes(one.name));
  // Uploads can fail. Such a backup is of the cluster that has made the one before it on its host.
  const lastOnHosts = ofSite.filter((one) => one === listed.find(({ host }) => host === one.host));
  const isOfOpenLine = ({ host }: T): boolean => {
    const before = listed.find((one) => one.host === host && !untagged.includes(one));
    return open[0]?.names.includes(before?.name ?? "") === true;
  };
  if (open.length > 1 || (lines.length > 1 && !lastOnHosts.every(isOfOpenLine))) {
    refuseRecovery(
      "the bucket has backups of several clusters, and no record tells which one is the site's. " +
        "Each restore, recovery and rehearsal begins another one",
      [...open.map(offerLine), ...offerHosts(untagged)].join("\n  "),
    );
  }
  if (own.length === 0 && unknown.length > 0) {
    refuseRecovery(
      "only a host with an abandoned controller has backups, and they may be of that controller",
      [...offerHosts(unknown), "For a new cluster from Git, add: --new-cluster"].join("\n  "),
    );
  }
  const remarks = offerHosts(unknown).map(
    (offer) => `Passed over: backups that may be of an abandoned controller. ${offer}`,
  );
  const [newest] = listed;
  if (newest !== undefined && !own.includes(newest) && !untagged.includes(newest)) {
    remarks.push(
      "Passed over: newer backups of a cluster that a recovery has replaced. If that cluster is " +
        `the right one, add: --backup ${newest.name}`,
    );
  }
  return { own, remarks };
}

/** Whether another cluster has a controller of the site, which has replaced that of this one. */
function isReplaced(
  line: ClusterLine,
  lines: readonly ClusterLine[],
  { own }: KnownControllers,
): boolean {
  return own.some(({ name, identity }) => {
    const identitiesOf = ({ marks }: ClusterLine): (VmIdentity | undefined)[] =>
      marks.filter(({ vm }) => vm === name).map((mark) => mark.identity);
    const hasIt = (other: ClusterLine): boolean =>
      identitiesOf(other).some((one) => one?.vmId === identity.vmId);
    const replacesAll = [undefined, ...identitiesOf(line)].every((one) =>
      isSuccessorOf(identity, one),
    );
    return replacesAll && lines.some(hasIt);
  });
}

/** `the cluster that was restored at 2027-01-31 02:15 UTC` */
export function describeClusterLine({ identity, names }: ClusterLine): string {
  const restored = Number(identity.split(".")[1]);
  const first = clusterBackupTime(names.at(-1) ?? "");
  const time = formatSnapshotTime(restored > 0 ? new Date(1000 * restored).toISOString() : first);
  return `the cluster that ${restored > 0 ? "was restored at" : "has had backups since"} ${time}`;
}

const offerLine = (line: ClusterLine): string =>
  `For ${describeClusterLine(line)}, add: --backup ${line.names[0] ?? ""}`;

const offerHosts = (untagged: readonly ClusterBackupName[]): string[] =>
  untagged
    .filter((one) => one === untagged.find(({ host }) => host === one.host))
    .map(({ name, host = "" }) => `For the last one on ${host}, add: --backup ${name}`);
