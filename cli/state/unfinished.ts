/** What a stack still lacks by its last run and by its site file. The hosts cannot tell that. */
import { NoSiteFile } from "../../base/project";
import { ownCommand } from "../../contract/commands";
import { legacySiteFileDigest, siteFileDigest } from "../../site/load";
import { errorText } from "../errors";
import type { Status, UnfinishedWork } from "../report/status";
import { describeUnappliedEdits } from "../report/unapplied";
import type { Terminal } from "../terminal";
import { STACK_LOCK_REMEDY } from "./access";
import { readLastRun } from "./lastRun";
import { readSiteModel, siteFile } from "./site";
import { findStackLockHolder } from "./stackLock";
import type { StackFlags, StackState } from "./state";

/** Findings for `status`. A second line has the remedy. What cannot be read is a finding too. */
export async function findUnfinishedWork(
  terminal: Terminal,
  flags: StackFlags,
  state: StackState,
  vms: Status["vms"],
): Promise<UnfinishedWork> {
  const unread = (what: string) => (error: unknown) => [`${what}: ${errorText(error)}`];
  const [ofRun, ofSite] = await Promise.all([
    ofLastRun(flags, state).catch(unread("The result of the last run was not read")),
    ofSiteFile(terminal, flags, state, vms).catch(unread("The site file was not compared")),
  ]);
  const unfinished = [...ofRun, ...(ofSite ?? [])];
  return {
    ...(unfinished.length > 0 && { unfinished }),
    ...(ofSite === undefined && { withoutSiteFile: true }),
  };
}

async function ofLastRun(flags: StackFlags, state: StackState): Promise<string[]> {
  const holder = await findStackLockHolder(flags);
  if (holder !== undefined) return [`${NOT_ENDED}\nThe lock is that of ${holder}.`];
  // A run that was killed has no entry in the history.
  if (state.isBeingUpdated === true) return [NOT_ENDED];
  const last = await readLastRun(flags);
  if (last === undefined || last.result === "succeeded") return [];
  if (last.result !== "failed") return [NOT_ENDED];
  const time = last.startTime.replace(/T(\d\d:\d\d).*/, " $1 UTC");
  const remedy =
    "Unless it was cancelled, correct its cause. " +
    `Then continue with: ${ownCommand(last.command)}`;
  return [`The last ${last.command} failed. It began at ${time}.\n${remedy}`];
}

const NOT_ENDED =
  "The last run has not ended: it still runs, or it was killed.\n" +
  `${STACK_LOCK_REMEDY}\nThen continue with: ${ownCommand("up")}`;

/** Undefined if the stack has no site file. */
async function ofSiteFile(
  terminal: Terminal,
  { directory, stack }: StackFlags,
  state: StackState,
  vms: Status["vms"],
): Promise<string[] | undefined> {
  const site = await siteFile(directory, stack).catch((error: unknown) => {
    // A program of the user can name its files itself.
    if (error instanceof Error && error.cause instanceof NoSiteFile) return undefined;
    throw error;
  });
  if (site === undefined) return undefined;
  const model = readSiteModel({ ...terminal, note: () => undefined }, site);
  const digests = [siteFileDigest(site.file), legacySiteFileDigest(site.file)];
  const parts = describeUnappliedEdits(model, digests, state, vms);
  if (parts.length === 0) return [];
  return [
    ["The stack differs from its site file.", ...parts, `See the plan: ${ownCommand("up")}`].join(
      "\n",
    ),
  ];
}
