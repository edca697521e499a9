/** Gives the scheduled backups of the cluster a second hypervisor, at the end of an `up`. */
import { within } from "../../base/wait";
import type { DataSurvey } from "../../observation/data";
import { copyScheduledBackups } from "../provider/backups";
import { openStackCluster } from "../../commands/stack/cluster";
import type { StackHosts } from "../../commands/stack/stackHosts";
import type { StackState } from "../../commands/stack/state";
import type { Terminal } from "../../commands/terminal/terminal";

const COPY_SECONDS = 300;

/**
 * Hypervisors have no access to each other, so only a command can copy a backup. `surveys`: those
 * of the preview. A failure changes no exit code, because the site is no worse than before.
 */
export async function copyLoneBackups(
  { terminal, hosts, state }: { terminal: Terminal; hosts: StackHosts; state: StackState },
  surveys: readonly DataSurvey[],
): Promise<void> {
  const newest = surveys.flatMap(({ clusterBackups }) => clusterBackups?.backups ?? []).at(-1);
  const hasOtherHost = hosts.pool.names().length > 1;
  if (newest?.hosts.length !== 1 || !hasOtherHost || !state.config.cluster?.backup) return;
  const { context } = openStackCluster(terminal, hosts, state);
  const [holder = ""] = newest.hosts;
  const failed = await copyScheduledBackups(context.pool, within(context, COPY_SECONDS), holder);
  for (const [host, reason] of failed) {
    terminal.note(`warning: no backup of the cluster was copied from or to ${host}: ${reason}`);
  }
}
