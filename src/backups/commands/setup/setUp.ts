/** `pulumi-microvm backup setup`: from an address to backups that are made and checked. */
import { isAbortError } from "../../../base/process";
import { ownCommand } from "../../../contract/commands";
import { siteTraits } from "../../../site/traits";
import { backUpEverything } from "../all";
import { pvcCheckCommand } from "../pvcs/command";
import { upCommand } from "../../../commands/deploy/up";
import { openSiteForBaseline } from "../../../commands/ending/baseline";
import type { PlannedEffects } from "../../../observation/judge/compare";
import { openSiteAndEnd } from "../../../commands/ending/ending";
import { readSiteModel, siteFile } from "../../../commands/stack/site";
import { EXIT, exitCodeForError, messageWithRemedy } from "../../../commands/terminal/errors";
import type { ExitCode } from "../../../commands/terminal/errors";
import type { StackFlags } from "../../../commands/terminal/target";
import { withFleetingSteps } from "../../../commands/terminal/terminal";
import type { Terminal } from "../../../commands/terminal/terminal";
import { provideRepositories, tryBucket } from "./bucket";
import { removeK8upFromTree } from "./k8up/tree";
import { describeFilesToCommit, describeOwnersDuties } from "./report";
import { planBackupSetUp, refuseTrivialPassphrase, storeBackupSetUp } from "./settings";
import { checkBackupSiteKeys } from "./siteKeys";

export interface BackupSetUpFlags extends StackFlags {
  yes?: boolean;
  /** false: only writes the site and the stack. */
  deploy?: boolean;
}

/** Each step keeps what it finds done, so a repeated command continues. */
export async function backupSetUpCommand(
  terminal: Terminal,
  address: string | undefined,
  { yes = false, deploy = true, ...flags }: BackupSetUpFlags,
): Promise<ExitCode> {
  const stackSite = await siteFile(flags);
  // The plan shows the warnings about the site.
  const site = readSiteModel({ ...terminal, note: () => undefined }, stackSite);
  const plan = await planBackupSetUp(flags, stackSite, site, address);
  // A recovery corrects the keys of existing backups with --no-deploy, and must not be held up.
  const hasBackups = site.cluster?.backup?.bucket !== undefined || plan.isMove;
  if (deploy || !hasBackups) refuseTrivialPassphrase(flags);
  checkBackupSiteKeys(stackSite.file, plan.keys);
  // Otherwise, the stack has no cluster, and those of its site get backups when they next come up.
  const { isRecoverable } = siteTraits(site);
  const deploys = deploy && isRecoverable;
  if (deploys) await provideRepositories(terminal, { ...flags, yes }, plan);
  else await tryBucket(terminal, plan);

  await storeBackupSetUp(flags, stackSite.file, plan);
  terminal.print(`The backups go to ${plan.repository}`);
  await removeK8upFromTree(terminal, stackSite, site);
  if (!deploys) {
    terminal.print(describeFilesToCommit(stackSite.file, flags));
    if (isRecoverable) terminal.print(`To deploy them: ${ownCommand("backup setup")}`);
    return EXIT.done;
  }

  const before = await openSiteForBaseline(terminal, flags);
  let planned: PlannedEffects = {};
  const asStep = (effects: PlannedEffects): void => {
    planned = effects;
  };
  const settings = { makesBackups: true };
  const steps: (() => Promise<ExitCode>)[] = [
    () => upCommand(terminal, { ...flags, yes, asStep, settings }, []),
    () => withFleetingSteps(terminal, (brief) => backUpAndCheck(brief, flags)),
  ];
  for (const step of steps) {
    const code = await step().catch((error: unknown) => noteFailure(terminal, error));
    if (code === EXIT.done) continue;
    terminal.note(`The setup is not finished. To continue: ${ownCommand("backup setup")}`);
    return code;
  }
  terminal.print(`\n${describeFilesToCommit(stackSite.file, flags)}`);
  terminal.print(describeOwnersDuties(flags, plan));
  const words = {
    good: `The backups of ${flags.stack} are set up.`,
    done: `The first backups of ${flags.stack} are made`,
  };
  return openSiteAndEnd(terminal, flags, { words, before, planned });
}

function noteFailure(terminal: Terminal, error: unknown): ExitCode {
  terminal.note(`error: ${isAbortError(error) ? "cancelled" : messageWithRemedy(error)}`);
  return exitCodeForError(error);
}

async function backUpAndCheck(terminal: Terminal, flags: StackFlags): Promise<ExitCode> {
  const code = await backUpEverything(terminal, flags);
  return code === EXIT.done ? pvcCheckCommand(terminal, flags) : code;
}
