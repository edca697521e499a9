/** Lists the encrypted backups of the cluster on the hypervisors. */
import { errorText } from "../../base/errors";
import type { HostClient } from "../../clients/host/host";
import type { Call, ScriptOperation } from "../../clients/host/operation";
import type { ClusterClient } from "../../clients/k0s/access";
import { isController } from "../../contract/names";
import type { ClusterConfig } from "../../contract/resources/config";
import { splitScriptRows } from "../../clients/host/rows";

/** The part of a hypervisor that backups use. Tests replace it. */
export interface BackupHost extends Pick<HostClient, "ask" | "transfer"> {
  read(call: Call): Promise<{ machineId: string }>;
  operate(call: Call, operation: ScriptOperation): Promise<unknown>;
}

/** The part of the pool of hosts that backups use. */
export interface BackupHosts {
  cluster(): Pick<ClusterClient, "config" | "survivor">;
  get(host: string): BackupHost;
  names(): string[];
  closed(host: string): string | undefined;
}

export interface BackupOnHost {
  name: string;
  bytes: number;
  /** The hypervisor has moved it to a directory that no guest can access. */
  isKept: boolean;
}

/**
 * A host reports this name, and it becomes a file name on other machines. So it must be checked.
 */
export const isBackupName = (name: string): boolean => /^\d{8}T\d{6}Z\.tar\.gz\.age$/.test(name);

/** Lists the backups on a hypervisor, the oldest first. */
export async function listOn(pool: BackupHosts, call: Call, host: string): Promise<BackupOnHost[]> {
  const { config } = pool.cluster();
  const parameters = { cluster: config.name, vms: controllersOnHost(config, host).join(" ") };
  const lines = await pool.get(host).ask(call, "backup-list", parameters);
  return splitScriptRows(host, "backup-list", lines)
    .map(([, name = "", bytes, where]) => ({
      name,
      bytes: Number(bytes),
      isKept: where === "kept",
    }))
    .filter(({ name }) => isBackupName(name))
    .sort(compareByName);
}

export const controllersOnHost = ({ members }: ClusterConfig, host: string): string[] =>
  Object.entries(members)
    .filter(([, member]) => isController(member.role) && member.host === host)
    .map(([name]) => name);

export const compareByName = (a: { name: string }, b: { name: string }): number =>
  a.name < b.name ? -1 : 1;

export interface ClusterBackup {
  /** `20261218T235800Z.tar.gz.age`. Names sort by time. */
  name: string;
  bytes: number;
  /** Hypervisors that have it. */
  hosts: string[];
}

export interface BackupListing {
  backups: ClusterBackup[];
  /** Hypervisor -> why its backups could not be listed. */
  unread: Map<string, string>;
}

/**
 * Lists all backups, the oldest first. If a hypervisor does not answer or is in maintenance, only
 * its backups are missing. `silent`: hypervisors that are known not to answer.
 */
export async function listBackups(
  pool: BackupHosts,
  call: Call,
  silent: readonly string[] = [],
): Promise<BackupListing> {
  const found = new Map<string, ClusterBackup>();
  const unread = new Map<string, string>();
  const hosts = pool.names().filter((host) => pool.closed(host) === undefined);
  for (const host of pool.names()) {
    if (pool.closed(host) === "in maintenance") unread.set(host, "in maintenance");
  }
  for (const host of silent) unread.set(host, "unreachable");
  await Promise.all(
    hosts
      .filter((host) => !unread.has(host))
      .map(async (host) => {
        try {
          for (const { name, bytes } of await listOn(pool, call, host)) {
            const known = found.get(name)?.hosts ?? [];
            found.set(name, { name, bytes, hosts: [...known, host].sort() });
          }
        } catch (error) {
          if (call.signal.aborted) throw error;
          unread.set(host, errorText(error));
        }
      }),
  );
  return { backups: [...found.values()].sort(compareByName), unread };
}
