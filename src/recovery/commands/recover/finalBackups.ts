/**
 * Backs up the recovered cluster and its PVCs. Until then, no backup knows the new volumes, and a
 * further loss would go back to the old ones.
 */
import { within } from "../../../base/wait";
import { pvcTitle } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import type { Context } from "../../../provider/lifecycle/resource";
import { backUpPvcsAndReport } from "../../../backups/commands/pvcs/backup";
import { withPvcWork } from "../../../pvcs/commands/work";
import { backUpClusterAndReport } from "../../../backups/commands/cluster/backup";
import { asFault } from "../../../commands/status/findings/finding";
import type { StackFinding } from "../../../commands/status/findings/finding";
import { errorText } from "../../../commands/terminal/errors";
import type { Terminal } from "../../../commands/terminal/terminal";

const CLUSTER = "the recovered cluster";
const CLUSTER_SECONDS = 3600;

/** Returns a fault for each backup that is missing. `waiting`: the PVCs that lack their data. */
export async function makeFinalBackups(
  context: Context,
  terminal: Terminal,
  waiting: readonly string[],
): Promise<StackFinding[]> {
  const { cluster } = context.pool.config;
  if (cluster === undefined) return [];
  const attempt = (what: string, work: Promise<string[]>): Promise<string[]> =>
    work.catch((error: unknown) => {
      context.signal.throwIfAborted();
      terminal.note(`error: ${errorText(error)}`);
      return [what];
    });

  const missing: string[] = [];
  if (cluster.backup !== undefined) {
    const made = backUpClusterAndReport(terminal, within(context, CLUSTER_SECONDS));
    missing.push(
      ...(await attempt(
        CLUSTER,
        made.then((isDone) => (isDone ? [] : [CLUSTER])),
      )),
    );
  }
  const hasData = ({ metadata }: { metadata: PvcName }): boolean =>
    !waiting.includes(pvcTitle(metadata));
  const ofPvcs = withPvcWork(context, (work) => backUpPvcsAndReport(terminal, work, hasData));
  // A backup of a namespace also names those of its PVCs that wait. They have their own finding.
  missing.push(...(await attempt("the PVCs", ofPvcs)).filter((pvc) => !waiting.includes(pvc)));

  const remedy = `Repeat it: ${ownCommand("backup")}`;
  return missing.map((what) =>
    asFault("backup", `backup of ${what}`, `The backup of ${what} has failed.`, remedy),
  );
}
