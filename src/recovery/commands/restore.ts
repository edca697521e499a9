/** `pulumi-microvm restore`: restores a cluster that has lost its quorum or all its data. */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { parseUrn } from "../../base/urn";
import { ownCommand } from "../../contract/commands";
import { list } from "../../contract/plural";
import { planClusterRestore, restoreCluster } from "../provider/restore";
import type { ClusterRestorePlan } from "../provider/restore";
import { kubeconfigInState } from "../../commands/machines/kubeconfig";
import { withStackCluster } from "../../commands/stack/cluster";
import { EXIT, failUsage } from "../../commands/terminal/errors";
import type { ExitCode } from "../../commands/terminal/errors";
import { confirmByTypingName } from "../../commands/terminal/question";
import type { StackFlags } from "../../commands/terminal/target";
import type { Terminal } from "../../commands/terminal/terminal";
import { backupChangedError, openBackup } from "../../backups/commands/cluster/archive";
import type { VerifiedBackup } from "../../backups/commands/cluster/archive";
import { describeBackup, backupTime } from "../../backups/commands/cluster/backup";
import type { ChosenClusterBackup } from "../../backups/commands/cluster/choice";

export interface RestoreFlags extends StackFlags {
  /** Do not ask. */
  yes: boolean;
  /** With `yes`: also if the cluster works. */
  force: boolean;
}

export async function restoreCommand(
  terminal: Terminal,
  { file, title, verify }: ChosenClusterBackup,
  flags: RestoreFlags,
): Promise<ExitCode> {
  // Reads the whole backup before anything changes.
  const digest = await digestOfFile(file);
  const { sealed, verified } = await verify();
  return withStackCluster(terminal, flags, async ({ context, caFingerprint, state }) => {
    const { stack } = parseUrn(context.urn);
    await context.pool.clusterLock.requireFree(context, "restore");
    const plan = await planClusterRestore(context, verified, caFingerprint);
    refuseRestoreWithQuorum(plan, flags);
    terminal.note(losses(stack, title, verified, plan));
    if (!flags.yes) await confirm(terminal, stack, verified.cluster, plan, context.signal);
    // The archive refuses other content too, but only at its end, when k0s is stopped already.
    if ((await digestOfFile(file)) !== digest) throw backupChangedError(sealed);
    const archive = () => openBackup(sealed, plan.target.address, verified);
    const failed = await context.pool.clusterLock.hold(
      context,
      (locked) => restoreCluster(locked, plan, archive, kubeconfigInState(state)),
      "restore",
    );
    terminal.print(
      `${plan.target.name} runs the restored cluster of ${stack}. ` +
        `Join the others: ${ownCommand("up")}`,
    );
    for (const [name, reason] of failed) {
      terminal.note(`${name}: restart this VM, because its k0s did not restart: ${reason}`);
    }
    return failed.size === 0 ? EXIT.done : EXIT.findings;
  });
}

/** Undefined if the file cannot be read. `verifyBackup` says why. */
function digestOfFile(file: string): Promise<string | undefined> {
  const hash = createHash("sha256");
  return pipeline(createReadStream(file), hash).then(
    () => hash.digest("hex"),
    () => undefined,
  );
}

function losses(
  stack: string,
  title: string,
  verified: VerifiedBackup,
  { target, others }: ClusterRestorePlan,
): string {
  const names = [target, ...others].map(({ name }) => name).sort();
  return [
    `${title}: ${describeBackup(verified)}`,
    `In the stack ${stack}, k0s stops on ${names.join(", ")}.`,
    `What the cluster has stored since ${backupTime(verified)} is lost.`,
    "Data of the controllers is moved to /var/lib/k0s/left-TIME there, and not deleted.",
    "Pods that are not in the backup stop, and all others restart.",
    "The data of volumes stays on the disks, and their reclaim policy becomes Retain.",
    `At first, ${target.name} is the only controller of the restored cluster.`,
  ].join("\n");
}

/** Keeps `restore --yes`, for example in a script, from destroying a cluster that works again. */
export function refuseRestoreWithQuorum(
  plan: Pick<ClusterRestorePlan, "answering">,
  { yes, force }: Pick<RestoreFlags, "yes" | "force">,
): void {
  if (plan.answering.length === 0 || !yes || force) return;
  failUsage(
    `${quorumOf(plan)}; nothing was changed`,
    `To repair single members, run ${ownCommand("up")}. To go back to the backup all the same, ` +
      "pass --force too.",
  );
}

const quorumOf = ({ answering }: Pick<ClusterRestorePlan, "answering">): string =>
  `the cluster has a quorum: the API of ${list(answering)} answers`;

async function confirm(
  terminal: Terminal,
  stack: string,
  cluster: string,
  plan: ClusterRestorePlan,
  signal: AbortSignal,
): Promise<void> {
  const works = plan.answering.length > 0;
  const warning = works ? `Careful: ${quorumOf(plan)}.\n` : "";
  const question = `${warning}Type the name of the cluster to restore it in the stack ${stack}: `;
  const remedy = works ? "Pass --yes --force." : "Pass --yes.";
  await confirmByTypingName(terminal, question, cluster, undefined, signal, remedy);
}
