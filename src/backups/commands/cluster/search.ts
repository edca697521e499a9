/** Finds the backups on the hosts and in the bucket, and opens them. Changes nothing. */
import { createWriteStream, existsSync, writeFileSync } from "node:fs";
import { copyFile } from "node:fs/promises";
import { homedir } from "node:os";
import { basename, join } from "node:path";
import type { PvcSnapshot, StoredSnapshot } from "../../rules/receipts";
import { listBackedUpPvcs } from "../../rules/renames";
import { pvcTitle } from "../../../clients/kube/volumes";
import type { PersistentVolume } from "../../../clients/kube/volumes";
import { CLUSTER_REPOSITORY_END } from "../../contract/backups";
import { parseVmMarks } from "../../../recovery/contract/vmMarks";
import { listBackups } from "../../observation/clusterBackups";
import { fetchBackup } from "../../provider/backups";
import type { Context } from "../../../provider/lifecycle/resource";
import { openRepository } from "../bucket";
import type { BucketSite, OpenRepository } from "../bucket";
import { refuseRecovery, CliError, EXIT, errorText } from "../../../commands/terminal/errors";
import { xdgConfigHome } from "../../../commands/terminal/passphrase";
import { BackupKeyError, verifyBackup } from "./archive";
import type { Sealed, VerifiedBackup } from "./archive";
import { chooseClusterLine } from "./lines";
import type { ClusterBackupName, KnownControllers } from "./lines";

const ADD_KEY_REMEDY = "Add the key of a recipient: --identity KEYFILE";

export interface BackupSearch extends BucketSite {
  /** Goes on without what cannot be opened. */
  skipsUnreadable: boolean;
  /** Gets a line for each backup that is passed over. */
  remarks: string[];
}

export interface ClusterBackupSource extends ClusterBackupName {
  /** `on hv1` */
  place: string;
  fetch: (file: string) => Promise<void>;
}

export interface OpenedClusterBackup {
  sealed: Sealed;
  verified: VerifiedBackup;
  name: string;
  place: string;
}

/** What cannot be read is not absent. So only the user may go on without it. */
function passOver(search: BackupSearch, error: unknown, remedy?: string): void {
  search.signal.throwIfAborted();
  if (search.skipsUnreadable) {
    search.remarks.push(`Passed over: ${errorText(error)}`);
    return;
  }
  const own = remedy ?? (error instanceof CliError ? error.remedy : undefined);
  refuseRecovery(
    errorText(error),
    `${own ?? "Correct that, and repeat the command."}\n  ` +
      "To go on without these backups, add --skip-unreadable.",
  );
}

/** The newest first. A backup that is in several places is listed for each. */
export async function findClusterBackups(
  context: Context,
  search: BackupSearch,
): Promise<ClusterBackupSource[]> {
  const { backups, unread } = await listBackups(context.pool, context);
  for (const [host, why] of unread)
    passOver(search, `the backups on ${host} are not listed: ${why}`);
  const sources: ClusterBackupSource[] = backups.flatMap((backup) =>
    backup.hosts.map((host) => ({
      name: backup.name,
      host,
      place: `on ${host}`,
      fetch: (file: string) =>
        fetchBackup(context.pool, context, { ...backup, hosts: [host] }, createWriteStream(file)),
    })),
  );
  try {
    const repository = await openRepository(search, CLUSTER_REPOSITORY_END);
    if (repository !== undefined) sources.push(...listBackupsInBucket(repository));
  } catch (error) {
    passOver(search, error);
  }
  return sources.sort((a, b) => b.name.localeCompare(a.name));
}

export function listBackupsInBucket({ restic, snapshots }: OpenRepository): ClusterBackupSource[] {
  return snapshots.map(({ id, paths: [path = ""], hostname, tags }) => ({
    name: basename(path),
    identity: hostname,
    marks: parseVmMarks(tags?.join() ?? ""),
    place: "in the bucket",
    async fetch(file) {
      await restic.require(["dump", "--no-lock", `--target=${file}`, "--", id, path]);
    },
  }));
}

/** The backups to try, the best first. `given`: the user's choice, as a file or a name. */
export async function listClusterBackupsToTry(
  context: Context,
  search: BackupSearch,
  given: string | undefined,
  controllers: KnownControllers,
  wanted: WantedCluster,
): Promise<ClusterBackupSource[]> {
  const isFile = given !== undefined && existsSync(given);
  const all = isFile ? [] : await findClusterBackups(context, search);
  if (given !== undefined) {
    const named = all.filter(({ name }) => name === given);
    const fetch = (copy: string): Promise<void> => copyFile(given, copy);
    return named.length > 0 ? named : [{ name: basename(given), place: "on this machine", fetch }];
  }
  const possible = await withoutOtherCas(all, wanted, search);
  const { own, remarks } = chooseClusterLine(possible, controllers);
  search.remarks.push(...remarks);
  return own;
}

const remarkOnOtherCa = (caFingerprint: string): string =>
  `Passed over: the backups of the cluster with the CA ${caFingerprint}`;

/**
 * Leaves out the clusters with another CA, such as a destroyed one, if one remains. A restore keeps
 * the UID and the CA, so one backup tells for all of its UID. One that does not open stays.
 */
async function withoutOtherCas(
  all: readonly ClusterBackupSource[],
  wanted: WantedCluster,
  search: BackupSearch,
): Promise<readonly ClusterBackupSource[]> {
  const uidOf = ({ identity }: ClusterBackupSource): string | undefined => identity?.split(".")[0];
  const uids = new Set(all.flatMap((one) => uidOf(one) ?? []));
  if (wanted.caFingerprint === undefined || uids.size < 2) return all;
  const file = join(search.scratch, "cluster.tar.gz.age");
  const others = new Set<string>();
  for (const uid of uids) {
    const ofUid = all.filter((one) => uidOf(one) === uid);
    try {
      await ofUid[0]?.fetch(file);
      const { caFingerprint } = (await verifyWithAnyKey(file, wanted.identities)).verified;
      if (caFingerprint === wanted.caFingerprint) continue;
      search.remarks.push(remarkOnOtherCa(caFingerprint));
      for (const { name } of ofUid) others.add(name);
    } catch {
      search.signal.throwIfAborted();
    }
  }
  const rest = all.filter(({ name }) => !others.has(name));
  return rest.length > 0 ? rest : all;
}

/** The files with the keys to try: the stack's, the manual's, and those of SSH. */
export function findBackupIdentities(
  scratch: string,
  secrets: ReadonlyMap<string, string>,
  sshFiles: readonly string[] = [],
): string[] {
  const ofStack = (name: string): string => {
    const key = secrets.get(name);
    if (key !== undefined) writeFileSync(join(scratch, name), `${key.trim()}\n`, { mode: 0o600 });
    return join(scratch, name);
  };
  const usual = [
    ofStack("ageKey"),
    join(xdgConfigHome(), "pulumi-microvm", "backup-key.txt"),
    ofStack("sshPrivateKey"),
    ...["id_ed25519", "id_rsa"].map((name) => join(homedir(), ".ssh", name)),
    ...sshFiles.filter((file) => !file.endsWith(".pub")),
  ];
  return usual.filter((file) => existsSync(file));
}

export interface WantedCluster {
  name: string;
  /** Undefined if nothing is left that knows it. */
  caFingerprint: string | undefined;
  identities: readonly string[];
}

/** Reads the backups until one is whole, and of the wanted cluster. */
export async function openNewestClusterBackup(
  sources: readonly ClusterBackupSource[],
  wanted: WantedCluster,
  search: BackupSearch,
): Promise<OpenedClusterBackup | undefined> {
  const file = join(search.scratch, "cluster.tar.gz.age");
  for (const { name, place, fetch } of sources) {
    const title = `the backup ${name} ${place}`;
    try {
      await fetch(file);
      const { sealed, verified } = await verifyWithAnyKey(file, wanted.identities);
      const { cluster, caFingerprint } = verified;
      const isWanted = caFingerprint === (wanted.caFingerprint ?? caFingerprint);
      if (cluster === wanted.name && isWanted) return { sealed, verified, name, place };
      search.remarks.push(remarkOnOtherCa(caFingerprint));
    } catch (error) {
      const what = errorText(error).replaceAll(file, title);
      const isDamaged = error instanceof CliError && error.exitCode === EXIT.findings;
      if (error instanceof BackupKeyError) passOver(search, what, ADD_KEY_REMEDY);
      else if (isDamaged) search.remarks.push(`Passed over: ${what}`);
      else passOver(search, error);
    }
  }
  return undefined;
}

/** Reads the whole backup, with the first key that opens it. */
export async function verifyWithAnyKey(
  file: string,
  identities: readonly string[],
): Promise<Omit<OpenedClusterBackup, "name" | "place">> {
  for (const identity of identities) {
    try {
      return { sealed: { file, identity }, verified: await verifyBackup({ file, identity }) };
    } catch (error) {
      if (!(error instanceof BackupKeyError && error.isOtherKey)) throw error;
    }
  }
  const what = `no key of the stack or of this machine opens ${file}`;
  throw new BackupKeyError(what, ADD_KEY_REMEDY, true);
}

export interface PvcBackupsInBucket {
  /** By NAMESPACE/NAME, the oldest first. */
  snapshots: Map<string, PvcSnapshot[]>;
  /** The bucket could not be read, and the user goes on without it. */
  isBucketUnread: boolean;
}

/** `volumes` tell of a rename that no backup has recorded yet. */
export async function listPvcBackups(
  search: BackupSearch,
  volumes: readonly PersistentVolume[] = [],
): Promise<PvcBackupsInBucket> {
  try {
    const repository = await openRepository(search);
    return { snapshots: sortByPvc(repository?.snapshots ?? [], volumes), isBucketUnread: false };
  } catch (error) {
    passOver(search, error);
    return { snapshots: new Map(), isBucketUnread: true };
  }
}

/** Leaves out the PVCs of which the bucket has only receipts. */
export function sortByPvc(
  all: readonly StoredSnapshot[],
  volumes: readonly PersistentVolume[] = [],
): Map<string, PvcSnapshot[]> {
  return new Map(
    listBackedUpPvcs(all, volumes).map(({ name, snapshots }) => [pvcTitle(name), snapshots]),
  );
}
