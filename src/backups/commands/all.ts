/** `pulumi-microvm backup`: backs up the cluster and the PVCs, side by side. */
import { within } from "../../base/wait";
import { needsNoBackup } from "../clients/installation";
import { listDiskReports, nameUnsavedPaths } from "../../clients/kube/diskReport";
import { listPvcs, pvcTitle } from "../../clients/kube/volumes";
import { ownCommand } from "../../contract/commands";
import { DOCS } from "../../contract/manual";
import { shortList } from "../../contract/plural";
import { backUpPvcs } from "../provider/pvcs";
import type { Context } from "../../provider/lifecycle/resource";
import { noClusterError, withStackCluster } from "../../commands/stack/cluster";
import { EXIT, messageWithRemedy } from "../../commands/terminal/errors";
import type { ExitCode } from "../../commands/terminal/errors";
import { wasInterrupted } from "../../commands/terminal/interrupt";
import type { StackFlags } from "../../commands/terminal/target";
import type { Terminal } from "../../commands/terminal/terminal";
import { reportPvcBackups } from "./pvcs/backup";
import { PVC_WORK_SECONDS, withPvcWork } from "../../pvcs/commands/work";
import { backUpClusterAndReport } from "./cluster/backup";

const MAX_NAMES = 5;

/** `all`: exits with 5 if it leaves out a hostPath, or PVCs for which the site has no bucket. */
export function backUpEverything(
  terminal: Terminal,
  flags: StackFlags & { all?: boolean },
): Promise<ExitCode> {
  return withStackCluster(terminal, flags, async ({ context, caFingerprint }) => {
    if (caFingerprint === undefined) throw noClusterError();
    // A failure of one part does not cost the other one.
    const noteFailure = (error: unknown): ExitCode => {
      if (wasInterrupted()) throw error;
      terminal.note(`error: ${messageWithRemedy(error)}`);
      return EXIT.failed;
    };
    const hasBackups = context.pool.config.cluster?.backup !== undefined;
    const ofCluster = (): Promise<ExitCode> =>
      backUpClusterAndReport(terminal, context).then(
        (isStored) => (isStored ? EXIT.done : EXIT.findings),
        noteFailure,
      );
    const begun = hasBackups ? ofCluster() : undefined;
    const ofPvcs = withPvcWork(within(context, PVC_WORK_SECONDS), async (work) => {
      const results = await backUpPvcs(work, () => true);
      // Without a bucket, it reports why the cluster gets no backup either.
      const code = await (begun ?? (results === undefined ? ofCluster() : EXIT.done));
      if (results !== undefined) {
        return reportPvcBackups(terminal, results).length > 0 ? EXIT.failed : code;
      }
      const leavesOut = await reportLeftOutPvcs(terminal, context);
      return leavesOut && flags.all && code === EXIT.done ? EXIT.findings : code;
    });
    const [code] = await Promise.all([ofPvcs.catch(noteFailure), begun]);
    if (code === EXIT.failed) return code;
    const leavesOut = await reportLeftOutHostPaths(terminal, context);
    return leavesOut && flags.all ? EXIT.findings : code;
  });
}

/** For a site without a bucket. Returns whether it has a PVC that needs backups. */
async function reportLeftOutPvcs(terminal: Terminal, context: Context): Promise<boolean> {
  const leftOut = (await listPvcs(context.pool.cluster().objects(context)))
    .filter((pvc) => !needsNoBackup(pvc, { excludedNamespaces: [] }))
    .map(({ metadata }) => pvcTitle(metadata));
  if (leftOut.length === 0) return false;
  terminal.note(
    `The site has no bucket, so this has not backed up ${shortList(MAX_NAMES, leftOut)}.\n` +
      `  To change that: ${ownCommand("backup setup")}`,
  );
  return true;
}

/** Returns whether pods have data in a hostPath. */
async function reportLeftOutHostPaths(terminal: Terminal, context: Context): Promise<boolean> {
  const names = nameUnsavedPaths(await listDiskReports(context.pool.cluster().objects(context)));
  if (names === undefined) return false;
  terminal.note(
    `Only PVCs get backups, so this has not backed up ${names}.\n` +
      `  To change that: ${DOCS}/apps.md#a-directory-of-the-worker`,
  );
  return true;
}
