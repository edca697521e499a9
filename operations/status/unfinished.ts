/** What a stack still lacks by its last run and by its site file. The hosts cannot tell that. */
import { existsSync } from "node:fs";
import { NoSiteFile } from "../../base/project";
import { asRead, knownRows, takeReading } from "../../base/reading";
import type { Reading } from "../../base/reading";
import { LOST_STATE_REMEDY } from "../../base/remedies";
import { ownCommand } from "../../contract/commands";
import type { FaultAndRemedy } from "../../contract/faults";
import { backupFilePaths } from "../../site/gitops/backups";
import { legacySiteFileDigest, siteFileDigest } from "../../site/load";
import type { SiteModel } from "../../site/model";
import { STACK_LOCK_REMEDY } from "../pulumi/access";
import { findStackLockHolder } from "../pulumi/stackLock";
import { readLastRun } from "../pulumi/stacks";
import { readSiteModel, siteFile } from "../stack/site";
import type { StackState } from "../stack/state";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { hasDailyCheck } from "./findings/claimRows";
import type { ObservedStack, UnfinishedWork, VmStatus } from "./findings/observedStack";
import { describeUnappliedEdits } from "./findings/unapplied";

/** For `status`. */
export async function findUnfinishedWork(
  terminal: Terminal,
  flags: StackFlags,
  state: StackState,
  { vms, apps }: Pick<ObservedStack, "vms" | "apps">,
): Promise<Pick<ObservedStack, "unfinished" | "withoutSiteFile">> {
  const site = readStackSite(terminal, flags);
  const lacksBackups = site.then(
    (found) => lacksBackupsOfTree(found?.model, apps),
    () => false,
  );
  // `backup setup` runs `up` too, so each remedy names the one command that finishes all.
  const deploy = lacksBackups.then((lacks) => (lacks ? "backup setup" : "up"));
  const [ofRun, ofSite] = await Promise.all([
    takeReading(LAST_RUN, ofLastRun(flags, state, deploy)),
    takeReading(SITE_FILE, ofSiteFile(site, state, knownRows(vms), deploy)),
  ]);
  return {
    unfinished: [
      withObject(LAST_RUN, ofRun),
      withObject(SITE_FILE, ofSite),
      ...((await lacksBackups) ? [asRead([BACKUPS_NOT_DEPLOYED])] : []),
    ],
    ...(ofSite.isRead && ofSite.value === undefined && { withoutSiteFile: true }),
  };
}

const LAST_RUN = "the last run";
const SITE_FILE = "the site file";

const BACKUPS_NOT_DEPLOYED: UnfinishedWork = {
  object: "the setup of the backups",
  what: "The backups are in the tree, but not in the cluster yet.",
  remedy: `To continue: ${ownCommand("backup setup")}`,
};

/** Whether `backup setup` has committed its files, and has not deployed them. */
function lacksBackupsOfTree(site: SiteModel | undefined, apps: ObservedStack["apps"]): boolean {
  const tree = site?.gitOps?.tree;
  if (tree === undefined || site?.copies !== undefined) return false;
  if (apps?.dailyCheck.isRead !== true || hasDailyCheck(apps)) return false;
  return existsSync(backupFilePaths(tree).check);
}

function withObject(
  object: string,
  found: Reading<FaultAndRemedy[] | undefined>,
): Reading<UnfinishedWork[]> {
  return found.isRead ? asRead((found.value ?? []).map((one) => ({ ...one, object }))) : found;
}

async function ofLastRun(
  flags: StackFlags,
  state: StackState,
  deploy: Promise<string>,
): Promise<FaultAndRemedy[]> {
  const holder = await findStackLockHolder(flags);
  const notEnded = {
    what: "The last run has not ended: it still runs, or it was killed.",
    remedy: `${STACK_LOCK_REMEDY}\nThen continue with: ${ownCommand(await deploy)}`,
  };
  if (holder !== undefined) {
    return [{ ...notEnded, remedy: `${notEnded.remedy}\nThe lock is that of ${holder}.` }];
  }
  // A run that was killed has no entry in the history.
  if (state.isBeingUpdated === true) return [notEnded];
  const last = await readLastRun(flags);
  if (last === undefined || last.result === "succeeded") return [];
  if (last.result !== "failed") return [notEnded];
  const time = last.startTime.replace(/T(\d\d:\d\d).*/, " $1 UTC");
  const remedy =
    "Unless it was cancelled, correct its cause. " +
    `Then continue with: ${ownCommand(last.command === "up" ? await deploy : last.command)}`;
  return [{ what: `The last ${last.command} failed. It began at ${time}.`, remedy }];
}

interface ReadSite {
  file: string;
  model: SiteModel;
}

/** Undefined if the stack has no site file. */
async function readStackSite(terminal: Terminal, flags: StackFlags): Promise<ReadSite | undefined> {
  const site = await siteFile(flags).catch((error: unknown) => {
    // A program of the user can name its files itself.
    if (error instanceof Error && error.cause instanceof NoSiteFile) return undefined;
    throw error;
  });
  if (site === undefined) return undefined;
  const model = readSiteModel({ ...terminal, note: () => undefined }, site);
  return { file: site.file, model };
}

async function ofSiteFile(
  reading: Promise<ReadSite | undefined>,
  state: StackState,
  vms: readonly VmStatus[],
  deploy: Promise<string>,
): Promise<FaultAndRemedy[] | undefined> {
  const site = await reading;
  if (site === undefined) return undefined;
  const digests = [siteFileDigest(site.file), legacySiteFileDigest(site.file)];
  const parts = describeUnappliedEdits(site.model, digests, state, vms);
  if (parts.length === 0) return [];
  const what = ["The stack differs from its site file.", ...parts].join("\n");
  const ifLost = state.resources.length === 0 ? `\n${LOST_STATE_REMEDY}` : "";
  return [{ what, remedy: `See the plan: ${ownCommand(await deploy)}${ifLost}` }];
}
