/** `pulumi-microvm claims`: the commands that make and restore backups in the cluster. */
import { hasReason } from "../../base/errors";
import { parseUrn } from "../../base/urn";
import { within } from "../../base/wait";
import { observeClaimBackups } from "../../clients/k8up/health";
import { describeClaimSnapshot } from "../../clients/k8up/history";
import { KubeRestClient } from "../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../clients/kube/objectClient";
import { pvcTitle } from "../../clients/kube/volumes";
import type { PersistentVolume, PvcName } from "../../clients/kube/volumes";
import { ownCommand } from "../../contract/commands";
import { list, plural } from "../../contract/plural";
import {
  acceptClaimVolume,
  backUpNamespace,
  isVolumeDataGone,
  listBackupsOfClaim,
  planClaimRestore,
  restoreClaims,
  selectBackupSchedules,
  withClusterApi,
} from "../../provider/operations";
import type { ClaimRestorePlan, ClaimWork, Context } from "../../provider/operations";
import { CliError, EXIT, errorText, failUsage } from "../errors";
import type { ExitCode } from "../errors";
import { ask } from "../question";
import { withStackCluster } from "../state/cluster";
import type { StackFlags } from "../state/state";
import type { Terminal } from "../terminal";

/** A large claim takes many hours over a slow line. */
const WORK_SECONDS = 48 * 3600;

export interface ClaimRestoreFlags extends StackFlags {
  snapshot?: string;
  yes?: boolean;
}

function withClaims(
  terminal: Terminal,
  flags: StackFlags,
  use: (work: ClaimWork, context: Context, api: KubeRequestSender) => Promise<ExitCode>,
): Promise<ExitCode> {
  return withStackCluster(terminal, flags, ({ context }) => {
    const call = within(context, WORK_SECONDS);
    return withClusterApi(call, "claims", (api) =>
      use({ objects: new KubeRestClient(api, call), call }, call, api),
    );
  });
}

export function claimsBackupCommand(
  terminal: Terminal,
  namespaces: readonly string[],
  flags: StackFlags,
): Promise<ExitCode> {
  return withClaims(terminal, flags, async (work) => {
    let code: ExitCode = EXIT.done;
    // One at a time: two first backups would both create the repository.
    for (const schedule of await selectBackupSchedules(work, namespaces)) {
      try {
        const began = await backUpNamespace(work, schedule);
        if (!(await reportBackup(terminal, work, schedule.namespace, began))) code = EXIT.failed;
      } catch (error) {
        if (!hasReason(error, "operation")) throw error;
        terminal.note(`error: ${errorText(error)}`);
        code = EXIT.failed;
      }
    }
    return code;
  });
}

/** Returns whether each claim has a new snapshot. K8up also succeeds if it has skipped one. */
async function reportBackup(
  terminal: Terminal,
  { objects }: ClaimWork,
  namespace: string,
  began: string,
): Promise<boolean> {
  const claims = Object.entries((await observeClaimBackups(objects))?.claims ?? {}).filter(
    ([claim, { state }]) => claim.startsWith(`${namespace}/`) && state !== "excluded",
  );
  if (claims.length === 0) terminal.print(`${namespace} has no claim to back up.`);
  let isComplete = true;
  for (const [claim, { newest = "" }] of claims) {
    if (Date.parse(newest) >= Date.parse(began)) terminal.print(`${claim} is backed up.`);
    else {
      isComplete = false;
      terminal.note(
        `error: K8up lists no new backup of ${claim}. It skips a claim that is neither ` +
          "ReadWriteOnce nor ReadWriteMany. " +
          'To exclude it, annotate it with k8up.io/backup: "false".',
      );
    }
  }
  return isComplete;
}

export function claimsSnapshotsCommand(
  terminal: Terminal,
  name: PvcName,
  flags: StackFlags,
): Promise<ExitCode> {
  return withClaims(terminal, flags, async (work) => {
    terminal.print(await listBackupsOfClaim(work, name));
    return EXIT.done;
  });
}

export function claimsAcceptCommand(
  terminal: Terminal,
  names: readonly PvcName[],
  flags: StackFlags,
): Promise<ExitCode> {
  return withClaims(terminal, flags, async (work) => {
    for (const name of names) {
      await acceptClaimVolume(work, name);
      terminal.print(
        `${pvcTitle(name)} keeps its present data. Older backups stay until they are pruned.`,
      );
    }
    return EXIT.done;
  });
}

export function claimsRestoreCommand(
  terminal: Terminal,
  names: readonly PvcName[],
  flags: ClaimRestoreFlags,
): Promise<ExitCode> {
  const { snapshot, yes = false } = flags;
  if (snapshot !== undefined && names.length > 1) {
    failUsage("a snapshot has the data of only one claim", "Pass one claim with --snapshot.");
  }
  return withClaims(terminal, flags, async (work, context, api) => {
    const isDataGone = (volume: PersistentVolume): Promise<boolean> =>
      isVolumeDataGone(context, volume);
    const plans: ClaimRestorePlan[] = [];
    let code: ExitCode = EXIT.done;
    for (const name of names) {
      try {
        const plan = await planClaimRestore(work, { name, snapshot, isDataGone });
        if (plan !== undefined) plans.push(plan);
        else terminal.print(alreadyRestoredText(pvcTitle(name)));
      } catch (error) {
        // A claim without a usable backup must not hold up the others.
        if (names.length === 1 || !hasReason(error, "input")) throw error;
        terminal.note(`error: ${errorText(error)}`);
        code = EXIT.failed;
      }
    }
    if (plans.length === 0) return code;

    terminal.note(plans.map(planText).join("\n"));
    const question = `Restore in the stack ${parseUrn(context.urn).stack}? [y/N] `;
    const answer = yes ? "y" : await ask(question, "Pass --yes.", context.signal);
    if (!/^y(es)?$/i.test(answer)) throw new CliError("nothing was restored", EXIT.usage);

    for (const { claim, replaced } of await restoreClaims(api, work, plans)) {
      terminal.print(`${claim} has the data of its backup, and restic has verified it.`);
      if (replaced.length > 0) terminal.print(`  Released: ${list(replaced)}`);
    }
    terminal.print(`To see whether the apps are ready: ${ownCommand("status")}`);
    return code;
  });
}

const alreadyRestoredText = (claim: string): string =>
  `${claim} is restored already. To restore it again, add --snapshot with an ID of: ` +
  ownCommand(`claims snapshots ${claim}`);

function planText({ name, claim, pods, source }: ClaimRestorePlan): string {
  const lines = [];
  if ("filled" in source) {
    lines.push(`${pvcTitle(name)} gets the volume that an interrupted restore has filled.`);
  } else {
    lines.push(`${pvcTitle(name)} gets a new volume with this backup:`);
    lines.push(describeClaimSnapshot(source.snapshot));
    if (source.newer > 0) lines.push(`This passes over ${plural(source.newer, "newer backup")}.`);
  }
  if (claim?.spec.volumeName) lines.push("Its present volume is released, and not erased.");
  for (const { name, hasController } of pods) {
    lines.push(
      `The pod ${name} ${hasController ? "restarts" : "ends, and nothing makes it again"}.`,
    );
  }
  return lines.join("\n  ");
}
