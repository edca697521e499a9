/**
 * Backs up the recovered cluster and its claims. Until then, no backup knows the new volumes, and a
 * further loss would go back to the old ones.
 */
import { within } from "../../base/wait";
import { listBackupSchedules } from "../../clients/k8up/objects";
import { ownCommand } from "../../contract/commands";
import type { Context } from "../../provider/lifecycle/resource";
import { backUpClaimsAndReport } from "../backups/claims/command";
import { withClaimWork } from "../backups/claims/work";
import { backUpClusterAndReport } from "../backups/cluster/backup";
import { asFault } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { errorText } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";

const CLUSTER_SECONDS = 3600;

/**
 * Returns a fault for each backup that is missing. `waiting`: the claims that lack their data. K8up
 * backs up whole namespaces, and a lost volume would keep its pod from starting.
 */
export async function makeFinalBackups(
  context: Context,
  terminal: Terminal,
  waiting: readonly string[],
): Promise<StackFinding[]> {
  const { cluster } = context.pool.config;
  if (cluster === undefined) return [];
  const missing: StackFinding[] = [];
  const attempt = async (what: string, words: string, work: () => Promise<boolean>) => {
    const isDone = await work().catch((error: unknown) => {
      context.signal.throwIfAborted();
      terminal.note(`error: ${errorText(error)}`);
      return false;
    });
    if (isDone) return;
    const remedy = `Repeat it: ${ownCommand(words)}`;
    missing.push(
      asFault("backup", `backup of ${what}`, `The backup of ${what} has failed.`, remedy),
    );
  };

  if (cluster.backup !== undefined) {
    const call = within(context, CLUSTER_SECONDS);
    await attempt("the recovered cluster", "backup", () => backUpClusterAndReport(terminal, call));
  }
  await withClaimWork(context, async (work) => {
    for (const schedule of await listBackupSchedules(work.objects)) {
      const { namespace } = schedule;
      const words = `pvc backup ${namespace}`;
      if (waiting.some((claim) => claim.startsWith(`${namespace}/`))) {
        const later = `When they have their data: ${ownCommand(words)}`;
        const what = `The PVCs of ${namespace} have no new backup.`;
        missing.push(asFault("backup", `backup of ${namespace}`, what, later));
      } else {
        await attempt(namespace, words, () => backUpClaimsAndReport(terminal, work, schedule));
      }
    }
  });
  return missing;
}
