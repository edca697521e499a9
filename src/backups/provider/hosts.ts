/** Collects the encrypted backups on a hypervisor, and copies them between hypervisors. */
import { PassThrough } from "node:stream";
import { controllerMembers } from "../../clients/k0s/members";
import { errorText } from "../../base/errors";
import type { Call } from "../../clients/host/operation";
import { controllersOnHost } from "../observation/clusterBackups";
import type { BackupHosts } from "../observation/clusterBackups";
import { splitScriptRows } from "../../clients/host/rows";

const TRANSFER_SECONDS = 3600;
/** For a site that no longer has `backup`. */
const DEFAULT_KEEP = 7;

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
  const lines = await pool.get(from).ask(call, "backup-digest", backup);
  const [[, digest = ""] = []] = splitScriptRows(from, "backup-digest", lines);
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

/** All other hypervisors that may be contacted. Those with controllers come first. */
export function otherBackupHosts(pool: BackupHosts, host: string): string[] {
  const controllers = controllerMembers(Object.values(pool.cluster().config.members));
  const hosts = new Set([...controllers.map((one) => one.host), ...pool.names()]);
  return [...hosts].filter((one) => one !== host && pool.closed(one) === undefined);
}
