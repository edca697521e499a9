/**
 * Encrypted backups of the cluster. A controller makes one, its hypervisor takes it out of the
 * guest's reach, and a second hypervisor gets a copy: docs/design.md#backups.
 *
 * - The guest writes to its `/etc` share, which needs no network. The hypervisor then moves the
 *   file out of the guest's reach. A compromised guest can still displace old backups there, so a
 *   copy of an earlier backup never displaces the only copy of another one.
 * - A repeated upgrade reuses a backup from the last 24 hours. Otherwise, the attempts would
 *   displace the backups from before the upgrade.
 * - Only a controller can make a backup of the cluster, so its timer uploads it. It reads the
 *   bucket's address and keys from its /etc share, so no secret is in a system.
 * - These backups have their own repository. The index of the PVCs' repository could exceed a
 *   controller's memory. Their host name is the cluster's identity, so a new cluster never prunes a
 *   lost one's. A restore adds its time to the identity, because the former cluster may run on.
 */
import type { Writable } from "node:stream";
import { ProviderError } from "../../base/errors";
import type { Call } from "../../clients/host/operation";
import { BACKUP_KEY_REMEDY } from "../contract/backups";
import { copyOlderBackups, copyNew } from "./copies";
import { collectBackups, otherBackupHosts } from "./hosts";
import type { BackupConfig, ClusterConfig } from "../../contract/resources/config";
import { listOn } from "../observation/clusterBackups";
import type { BackupHosts, BackupOnHost, ClusterBackup } from "../observation/clusterBackups";

const ALL = 1_000_000;

export interface NewBackup extends ClusterBackup {
  /** Hypervisor -> why no copy from it or to it was possible. */
  uncopied: Map<string, string>;
}

/**
 * Makes a backup and copies it to a second hypervisor. Throws if no hypervisor has the new backup.
 * Also copies earlier backups that are on only one hypervisor.
 */
export async function backUpCluster(pool: BackupHosts, call: Call): Promise<NewBackup> {
  const { host, name, bytes } = await makeBackup(pool, call);
  const { keep } = requireBackup(pool.cluster().config);
  const uncopied = new Map<string, string>();
  const copying = { pool, call, keep, failed: uncopied };
  const hosts = await copyNew(copying, name, host);
  // There can be many earlier backups. They get half of the time, because the caller has more to
  // do.
  const deadline = (Date.now() + call.deadline) / 2;
  await copyOlderBackups({ ...copying, call: { ...call, deadline } }, hosts);
  return { name, bytes, hosts, uncopied };
}

/**
 * Copies the backups that only one hypervisor has, such as those of `holder`. Returns for each
 * hypervisor that has failed why.
 */
export async function copyScheduledBackups(
  pool: BackupHosts,
  call: Call,
  holder: string,
): Promise<Map<string, string>> {
  const { keep } = requireBackup(pool.cluster().config);
  const failed = new Map<string, string>();
  await copyOlderBackups({ pool, call, keep, failed }, otherBackupHosts(pool, holder).slice(0, 1));
  return failed;
}

async function makeBackup(pool: BackupHosts, call: Call): Promise<BackupOnHost & { host: string }> {
  const cluster = pool.cluster();
  const { config } = cluster;
  const wanted = requireBackup(config);
  const guest = await cluster.survivor(call, "");
  const host = config.members[guest.name]?.host ?? "";
  const earlier = new Set((await listOn(pool, call, host)).map(({ name }) => name));
  call.status(`${guest.name} makes a backup`);
  await guest.backUp(call, wanted.recipients);
  await collectBackups(pool, call, host);
  const made = (await listOn(pool, call, host)).findLast(
    ({ name, isKept }) => isKept && !earlier.has(name),
  );
  if (made !== undefined) return { ...made, host };
  throw new ProviderError(
    "operation",
    `${host} has not kept the backup that ${guest.name} has made`,
    `Compare their clocks: the name of a backup is its time, and ${host} keeps the newest.`,
  );
}

function requireBackup({ name, backup }: ClusterConfig): BackupConfig {
  if (backup !== undefined) return backup;
  throw new ProviderError(
    "input",
    `the site has no public key to encrypt backups of ${name} with`,
    BACKUP_KEY_REMEDY,
  );
}

/** Writes a backup to `target`. It stays encrypted. */
export async function fetchBackup(
  pool: BackupHosts,
  call: Call,
  { name, hosts: [host = ""] }: ClusterBackup,
  target: Writable,
): Promise<void> {
  const found = (await listOn(pool, call, host)).find((one) => one.name === name);
  // Collecting must remove no old backup here, because the requested one may be the oldest.
  if (found?.isKept === false) await collectBackups(pool, call, host, ALL);
  const parameters = { cluster: pool.cluster().config.name, name };
  await pool.get(host).transfer(call, "backup-read", parameters, { output: target });
}
