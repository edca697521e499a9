/**
 * Makes a backup before controllers get another minor version of k0s, because k0s cannot be
 * downgraded.
 */
import { backUpCluster } from "./backups";
import { minorOf } from "../../clients/k0s/members";
import { ProviderError, errorText } from "../../base/errors";
import type { Context } from "../../provider/lifecycle/resource";
import { apiReady, withData } from "../../provider/resources/member/view";
import type { ClusterView } from "../../provider/resources/member/view";
import { DAY_MS } from "../../base/wait";
import { BACKUP_KEY_REMEDY } from "../contract/backups";
import { list } from "../../contract/plural";
import { listOn } from "../observation/clusterBackups";
import { contactableHosts } from "../../observation/guests";

/**
 * Makes a backup before an upgrade. A run that continues an upgrade makes one too, because the
 * cluster has stored new data since the last run. It makes at most one per day, so
 * that retries do not push out the backups from before the upgrade.
 */
export async function backUpBeforeUpgrade(context: Context, view: ClusterView): Promise<void> {
  if (!isK0sUpgradePending(view)) return;
  await (hasBegun(view) ? ensureRecentBackup(context) : makeBackup(context));
}

/** Makes a backup if there is none from the last 24 hours. */
export async function ensureRecentBackup(context: Context): Promise<void> {
  if (hasBackup(context) && !(await hasBackupOfToday(context))) await makeBackup(context);
}

async function makeBackup(context: Context): Promise<void> {
  if (!hasBackup(context)) return;
  const { name, hosts, uncopied } = await backUpCluster(context.pool, context);
  for (const [host, reason] of uncopied) {
    const text = `the backup ${name} is on ${list(hosts)}. ${host} was left out: ${reason}`;
    context.log.warning(context.urn, text);
  }
}

/** For a cluster that has had no backups so far. A failure holds up no other change. */
export async function makeFirstBackup(context: Context, view: ClusterView): Promise<void> {
  if (!view.controllers.some(({ k0s }) => k0s?.isApiReady === true && k0s.cluster !== "")) return;
  await ensureRecentBackup(context).catch((error: unknown) => {
    context.signal.throwIfAborted();
    context.log.warning(context.urn, `The first backup has failed: ${errorText(error)}`);
  });
}

export function refuseUpgradeWithoutKey(context: Context, view: ClusterView): void {
  if (!isK0sUpgradePending(view) || hasBackup(context)) return;
  throw new ProviderError(
    "checks",
    "k0s cannot be upgraded without a backup, and the site has no key to encrypt one for; " +
      "nothing was changed",
    BACKUP_KEY_REMEDY,
  );
}

/**
 * Refuses an upgrade if only imported controllers could make the backup. Without our configuration
 * of k0s, it could not be restored.
 */
export function refuseBackupByImportedVm(context: Context, view: ClusterView): void {
  const ready = view.controllers.filter(({ k0s }) => k0s?.isApiReady === true);
  const canBackUp = ready.length === 0 || ready.some(({ k0s }) => k0s?.cluster !== "");
  if (canBackUp || !isK0sUpgradePending(view) || !hasBackup(context)) return;
  throw new ProviderError(
    "checks",
    "k0s cannot be upgraded yet: all controllers were imported, and none can make the backup " +
      "before it; nothing was changed",
    "Keep the minor version of cluster.k0sVersion, remove import: true from a controller, and " +
      "run up. Then upgrade.",
  );
}

const hasBackup = ({ pool }: Context): boolean => pool.config.cluster?.backup !== undefined;

/** Whether some controllers already have the new minor version. */
const hasBegun = (view: ClusterView): boolean =>
  versionsOf(view).some(({ has, wanted }) => has >= wanted);

/**
 * Counts only backups that a hypervisor keeps, because the run that collected them has tried to
 * copy them. A scheduled backup may exist only on its controller.
 */
async function hasBackupOfToday(context: Context): Promise<boolean> {
  // The name of a backup begins with its time: 20261218T235800Z.
  const yesterday = new Date(Date.now() - DAY_MS).toISOString().replace(/[-:]|\.\d+/g, "");
  const found = await Promise.all(
    contactableHosts(context).map((host) => listOn(context.pool, context, host).catch(() => [])),
  );
  return found.flat().some(({ name, isKept }) => isKept && name > yesterday);
}

const versionsOf = (view: ClusterView): { has: number; wanted: number }[] =>
  withData(view).flatMap(({ k0s, k0sVersion }) =>
    k0s?.version === undefined || k0sVersion === undefined
      ? []
      : [{ has: minorOf(k0s.version), wanted: minorOf(k0sVersion) }],
  );

/**
 * Whether an upgrade is pending. If some controllers already have the new version and no API
 * answers, the result is false: no backup is possible, and the change of a controller may bring the
 * API back.
 */
export function isK0sUpgradePending(view: ClusterView): boolean {
  const running = versionsOf(view);
  const older = running.filter(({ has, wanted }) => has < wanted);
  return older.length > 0 && (older.length === running.length || apiReady(view) !== undefined);
}
