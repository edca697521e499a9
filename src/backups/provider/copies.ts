/**
 * Keeps each backup on two hypervisors, so that the loss of one hypervisor loses no backup:
 * docs/design.md#backups.
 */
import { errorText } from "../../base/errors";
import type { Call } from "../../clients/host/operation";
import { controllersOnHost, listOn } from "../observation/clusterBackups";
import type { BackupHosts } from "../observation/clusterBackups";
import { collectBackups, copyBackup, otherBackupHosts } from "./hosts";

export interface Copying {
  pool: BackupHosts;
  call: Call;
  /** How many backups each hypervisor keeps. */
  keep: number;
  /** Hypervisor -> why it failed. Failed hypervisors are not tried again. */
  failed: Map<string, string>;
}

/**
 * Copies a new backup to one other hypervisor, which removes its oldest backup if it has too many.
 * Returns the hypervisors that have the new backup.
 */
export async function copyNew(copying: Copying, name: string, from: string): Promise<string[]> {
  for (const to of otherBackupHosts(copying.pool, from)) {
    if (await tryCopy(copying, name, { from, to })) return [from, to];
  }
  return [from];
}

/**
 * Copies earlier backups that are on only one hypervisor, the newest first. They exist because
 * controllers also make backups on a schedule. `hosts`: hypervisors to use besides the hosts of the
 * controllers.
 */
export async function copyOlderBackups(copying: Copying, hosts: readonly string[]): Promise<void> {
  const { pool, keep, failed } = copying;
  const makers = otherBackupHosts(pool, "").filter(
    (host) => controllersOnHost(pool.cluster().config, host).length > 0,
  );
  const kept = await keptOn(copying, [...new Set([...makers, ...hosts])]);
  for (const name of [...new Set([...kept.values()].flat())].sort().reverse()) {
    const [from, ...others] = holdersOf(kept, name);
    if (from === undefined || others.length > 0) continue;
    for (const [to, names] of kept) {
      if (to === from || failed.has(to) || !hasRoom(kept, to, name, keep)) continue;
      if (!(await tryCopy(copying, name, { from, to }))) continue;
      kept.set(to, withCopy(names, name, keep));
      break;
    }
  }
}

/** Hypervisor -> the names of the backups that it keeps. */
type BackupsByHost = ReadonlyMap<string, readonly string[]>;

/**
 * Whether the host has room for the copy without removing a backup that no other hypervisor has.
 */
function hasRoom(kept: BackupsByHost, host: string, name: string, keep: number): boolean {
  const names = kept.get(host) ?? [];
  const after = withCopy(names, name, keep);
  const dropped = names.filter((one) => !after.includes(one));
  return after.includes(name) && dropped.every((one) => holdersOf(kept, one).length > 1);
}

const holdersOf = (kept: BackupsByHost, name: string): string[] =>
  [...kept].filter(([, names]) => names.includes(name)).map(([host]) => host);

/** Adds the name, and keeps only the newest `keep` names. Names sort by time. */
const withCopy = (names: readonly string[], name: string, keep: number): string[] =>
  [...names, name].sort().slice(-keep);

/**
 * Lists the backups that each hypervisor keeps. Before that, moves scheduled backups from the
 * shares of the controllers to their hypervisors.
 */
async function keptOn(
  copying: Copying,
  hosts: readonly string[],
): Promise<Map<string, readonly string[]>> {
  const { pool, call } = copying;
  const kept = new Map<string, readonly string[]>();
  const read = async (host: string): Promise<void> => {
    if (controllersOnHost(pool.cluster().config, host).length > 0)
      await collectBackups(pool, call, host);
    const found = (await listOn(pool, call, host)).filter(({ isKept }) => isKept);
    kept.set(
      host,
      found.map(({ name }) => name),
    );
  };
  const open = hosts.filter((host) => !copying.failed.has(host));
  await Promise.all(open.map((host) => attempt(copying, host, () => read(host))));
  return new Map([...kept].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function tryCopy(
  copying: Copying,
  name: string,
  { from, to }: { from: string; to: string },
): Promise<boolean> {
  const { pool, call, keep } = copying;
  call.status(`copying the backup ${name} from ${from} to ${to}`);
  return attempt(copying, to, () => copyBackup(pool, call, name, { from, to, keep }));
}

async function attempt(
  { call, failed }: Copying,
  host: string,
  work: () => Promise<void>,
): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    if (call.signal.aborted) throw error;
    failed.set(host, errorText(error));
    return false;
  }
}
