/** What a stack still lacks by its last run and by its site file. The hosts cannot tell that. */
import { NoSiteFile } from "../../base/project";
import { asRead, knownRows, takeReading } from "../../base/reading";
import type { Reading } from "../../base/reading";
import { LOST_STATE_REMEDY } from "../../base/remedies";
import { ownCommand } from "../../contract/commands";
import type { FaultAndRemedy } from "../../contract/faults";
import { legacySiteFileDigest, siteFileDigest } from "../../site/load";
import type { SiteModel } from "../../site/model";
import { STACK_LOCK_REMEDY } from "../pulumi/access";
import { findStackLockHolder } from "../pulumi/stackLock";
import { readLastRun } from "../pulumi/stacks";
import { readSiteModel, siteFile } from "../stack/site";
import type { StackState } from "../stack/state";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import type { ObservedStack, UnfinishedWork } from "./findings/observedStack";
import { describeUnappliedEdits } from "./findings/unapplied";

/** For `status`. It reads the history and the site file while the hosts are still `observing`. */
export async function findUnfinishedWork(
  terminal: Terminal,
  flags: StackFlags,
  state: StackState,
  observing: Promise<Pick<ObservedStack, "vms"> | undefined>,
): Promise<Pick<ObservedStack, "unfinished" | "withoutSiteFile">> {
  const site = readStackSite(terminal, flags);
  const [ofRun, ofSite] = await Promise.all([
    takeReading(LAST_RUN, ofLastRun(flags, state)),
    takeReading(SITE_FILE, ofSiteFile(site, state, observing)),
  ]);
  return {
    unfinished: [withObject(LAST_RUN, ofRun), withObject(SITE_FILE, ofSite)],
    ...(ofSite.isRead && ofSite.value === undefined && { withoutSiteFile: true }),
  };
}

const LAST_RUN = "the last run";
const SITE_FILE = "the site file";

function withObject(
  object: string,
  found: Reading<FaultAndRemedy[] | undefined>,
): Reading<UnfinishedWork[]> {
  return found.isRead ? asRead((found.value ?? []).map((one) => ({ ...one, object }))) : found;
}

async function ofLastRun(flags: StackFlags, state: StackState): Promise<FaultAndRemedy[]> {
  const holder = await findStackLockHolder(flags);
  const notEnded = {
    what: "The last run has not ended: it still runs, or it was killed.",
    remedy: `${STACK_LOCK_REMEDY}\nThen continue with: ${ownCommand("up")}`,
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
    `Then continue with: ${ownCommand(last.command)}`;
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
  observing: Promise<Pick<ObservedStack, "vms"> | undefined>,
): Promise<FaultAndRemedy[] | undefined> {
  const [site, observed] = await Promise.all([reading, observing]);
  if (site === undefined || observed === undefined) return undefined;
  const digests = [siteFileDigest(site.file), legacySiteFileDigest(site.file)];
  const parts = describeUnappliedEdits(site.model, digests, state, knownRows(observed.vms));
  if (parts.length === 0) return [];
  const what = ["The stack differs from its site file.", ...parts].join("\n");
  const ifLost = state.resources.length === 0 ? `\n${LOST_STATE_REMEDY}` : "";
  return [{ what, remedy: `See the plan: ${ownCommand("up")}${ifLost}` }];
}
