/**
 * `pulumi-microvm status`: the current state of the hosts, as the provider reads it, compared
 * with the state, the site file and the last run. Changes nothing.
 */
import { addStackToCommands } from "../advice";
import { parseUrn } from "../../base/urn";
import { pause } from "../../base/wait";
import { StackHosts, listBackups } from "../../provider/operations";
import type { BackupListing, StackObservations } from "../../provider/operations";
import { EXIT } from "../errors";
import type { ExitCode } from "../errors";
import { runInterruptibly } from "../interrupt";
import { buildClusterLayout } from "../loss/layout";
import { assessHostLosses, withObservedBackups } from "../loss/losses";
import {
  buildStackStatus,
  addAppsStatus,
  addUnfinishedWork,
  unreadHypervisors,
} from "../report/status";
import type { Status } from "../report/status";
import { statusText } from "../report/statusText";
import { readStackState } from "../state/state";
import type { StackFlags, StackState } from "../state/state";
import { findUnfinishedWork } from "../state/unfinished";
import type { Terminal } from "../terminal";

export interface StatusFlags extends StackFlags {
  json: boolean;
  ownership?: boolean;
  /** Repeat after this many seconds, until interrupted. */
  watch?: number;
}

export async function statusCommand(terminal: Terminal, flags: StatusFlags): Promise<ExitCode> {
  let code: ExitCode = EXIT.failed;
  for (;;) {
    // Outside of `runInterruptibly`, so that a signal ends the program at once.
    const state = await readStackState(terminal, flags.directory, flags.stack, "hosts and cluster");
    if (!flags.json) terminal.note(`Stack: ${parseUrn(state.prefix).stack}`);
    const isDone = await runInterruptibly(async (signal) => {
      const found = await terminal.during("looking at the hosts", () =>
        observe(state, flags.directory, signal),
      );
      if (found === undefined) return true;
      const unfinished = await findUnfinishedWork(terminal, flags, state, found.vms);
      // Ctrl-C also ends the `pulumi` that reads the history.
      if (signal.aborted) return true;
      code = show(terminal, flags, addUnfinishedWork(found, unfinished));
      if (flags.watch === undefined) return true;
      await pause(flags.watch * 1000, signal);
      return signal.aborted;
    });
    if (isDone) return code;
  }
}

function show(terminal: Terminal, { json, ownership, watch }: StatusFlags, now: Status): ExitCode {
  if (json) terminal.print(JSON.stringify(now, withRemedies, watch === undefined ? 2 : 0));
  else {
    if (watch !== undefined) terminal.print(new Date().toISOString());
    terminal.print(statusText(now, terminal, ownership));
  }
  return now.isFine ? EXIT.done : EXIT.findings;
}

/** Undefined after an interruption, which makes hosts look unreachable. */
async function observe(
  state: StackState,
  directory: string,
  signal: AbortSignal,
): Promise<Status | undefined> {
  const stackHosts = new StackHosts(state, signal);
  try {
    const found = await stackHosts.observe(directory);
    const live = await stackHosts.observeServices(found);
    const volumes = await stackHosts.observeVolumes(found);
    const fluxRevisions = await stackHosts.observeRevisions(found);
    const apps = await stackHosts.observeApps(found);
    const layout = buildClusterLayout(state.declared ?? []);
    const backups = layout && state.config.cluster && (await findBackups(stackHosts, state, found));
    if (signal.aborted) return undefined;
    const announced = live.services.filter(({ node }) => node !== undefined);
    const status = buildStackStatus(found, [], live, layout?.serviceRange);
    const services = announced.map(({ name }) => name);
    const losses = assessHostLosses(layout, services, unreadHypervisors(status));
    return {
      ...addAppsStatus(status, apps),
      losses: backups ? withObservedBackups(losses, backups) : losses,
      fluxRevisions,
      ...(volumes && { volumes }),
    };
  } finally {
    stackHosts.close();
  }
}

/** Lists the backups of the cluster on the hosts that have answered. Undefined if interrupted. */
async function findBackups(
  stackHosts: StackHosts,
  { prefix }: StackState,
  { hosts }: StackObservations,
): Promise<BackupListing | undefined> {
  const silent = hosts.filter(({ reason, closed }) => reason !== "" && closed === undefined);
  const names = silent.map(({ host }) => host);
  try {
    return await listBackups(stackHosts.pool, stackHosts.context(prefix), names);
  } catch (error) {
    if (stackHosts.signal.aborted) return undefined;
    throw error;
  }
}

/** The terminal leaves the strings of JSON as they are. */
const withRemedies = (key: string, value: unknown): unknown =>
  key === "remedy" && typeof value === "string" ? addStackToCommands(value) : value;
