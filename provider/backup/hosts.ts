/** Lists the encrypted backups on the hypervisors, and copies them between hypervisors. */
import { PassThrough } from "node:stream";
import { controllerMembers } from "../../clients/k0s/members";
import { isController } from "../../contract/names";
import { errorText } from "../../base/errors";
import type { HostClient } from "../../clients/host/host";
import type { Call, ScriptOperation } from "../../clients/host/operation";
import type { ClusterClient } from "../../clients/k0s/access";
import type { ClusterConfig } from "../../contract/resources/config";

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

const TRANSFER_SECONDS = 3600;
/** For a site that no longer has `backup`. */
const DEFAULT_KEEP = 7;

export interface BackupOnHost {
  name: string;
  bytes: number;
  /** The hypervisor has moved it to a directory that no guest can access. */
  isKept: boolean;
}

/**
 * A host reports this name, and it becomes a file name on other machines. So it must be checked.
 */
const NAME = /^\d{8}T\d{6}Z\.tar\.gz\.age$/;

/** Lists the backups on a hypervisor, the oldest first. */
export async function listOn(pool: BackupHosts, call: Call, host: string): Promise<BackupOnHost[]> {
  const { config } = pool.cluster();
  const parameters = { cluster: config.name, vms: controllersOnHost(config, host).join(" ") };
  const lines = await pool.get(host).ask(call, "backup-list", parameters);
  return lines
    .map((line) => {
      const [, name = "", bytes = "", where] = line.split("\t");
      return { name, bytes: Number(bytes), isKept: where === "kept" };
    })
    .filter(({ name }) => NAME.test(name))
    .sort(compareByName);
}

/**
 * Moves the backups of a hypervisor's controllers from their shares to a directory of the
 * hypervisor. This includes scheduled backups. `keep`: how many backups stay.
 */
export async function collectBackups(
  pool: BackupHosts,
  call: Call,
  host: string,
  keep = pool.cluster().config.backup?.keep ?? DEFAULT_KEEP,
): Promise<void> {
  const { config } = pool.cluster();
  const { machineId } = await pool.get(host).read(call);
  const vms = controllersOnHost(config, host).join(" ");
  const parameters = { cluster: config.name, vms, keep: String(keep) };
  const seconds = TRANSFER_SECONDS;
  await pool.get(host).operate(call, { script: "backup-collect", machineId, parameters, seconds });
}

/** Copies a backup from one hypervisor to another. The data passes through this machine. */
export async function copyBackup(
  pool: BackupHosts,
  call: Call,
  name: string,
  { from, to, keep }: { from: string; to: string; keep: number },
): Promise<void> {
  const backup = { cluster: pool.cluster().config.name, name };
  const [line = ""] = await pool.get(from).ask(call, "backup-digest", backup);
  const [, digest = ""] = line.split("\t");
  const data = new PassThrough();
  const written = { ...backup, digest, keep: String(keep) };
  const both = [
    pool.get(from).transfer(call, "backup-read", backup, { output: data }),
    pool.get(to).transfer(call, "backup-write", written, { input: data }),
  ];
  try {
    await Promise.all(both);
  } catch (error) {
    data.destroy(new Error(errorText(error)));
    await Promise.allSettled(both);
    throw error;
  }
}

export const controllersOnHost = ({ members }: ClusterConfig, host: string): string[] =>
  Object.entries(members)
    .filter(([, member]) => isController(member.role) && member.host === host)
    .map(([name]) => name);

/** All other hypervisors that may be contacted. Those with controllers come first. */
export function otherBackupHosts(pool: BackupHosts, host: string): string[] {
  const controllers = controllerMembers(Object.values(pool.cluster().config.members));
  const hosts = new Set([...controllers.map((one) => one.host), ...pool.names()]);
  return [...hosts].filter((one) => one !== host && pool.closed(one) === undefined);
}

export const compareByName = (a: { name: string }, b: { name: string }): number =>
  a.name < b.name ? -1 : 1;
