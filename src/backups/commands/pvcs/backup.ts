/** Prints the result of the backups of PVCs. */
import { printable } from "../../../base/printable";
import type { PvcName } from "../../../clients/kube/volumes";
import { withRemedyBelow } from "../../../contract/faults";
import { shortList } from "../../../contract/plural";
import { backUpPvcs } from "../../provider/pvcs";
import type { WorkerBackups } from "../../provider/pvcs";
import { explainBackupFault } from "../findings/backupFaults";
import type { Terminal } from "../../../commands/terminal/terminal";
import type { PvcWork } from "../../../pvcs/commands/work";

const MAX_NAMES = 5;

/** Returns the PVCs that have no new, complete backup. */
export function reportPvcBackups(terminal: Terminal, all: readonly WorkerBackups[]): string[] {
  const reportError = (text: string): void =>
    terminal.note(`error: ${text.replace(/\n(?! )/g, "\n  ")}`);
  const outcomes = all.flatMap((one) => one.outcomes).sort((a, b) => (a.claim < b.claim ? -1 : 1));
  const complete = outcomes.filter(({ result }) => result === "complete");
  for (const { claim, pauseMs } of complete) {
    const pause = pauseMs === undefined ? "" : ` Its pods paused for ${formatPause(pauseMs)}.`;
    terminal.print(`${claim} is backed up.${pause}`);
  }
  for (const outcome of outcomes.filter((one) => !complete.includes(one))) {
    const cause = outcome.cause && printable(outcome.cause);
    const { what, remedy } = explainBackupFault(outcome.claim, { ...outcome, cause });
    reportError(withRemedyBelow(what, remedy));
  }
  for (const { pvcs, error } of all) {
    if (error === undefined) continue;
    const left = pvcs.filter((pvc) => !outcomes.some((one) => one.claim === pvc));
    reportError(`no new backup of ${shortList(MAX_NAMES, left)}: ${error.message}`);
  }
  const saved = new Set(complete.map(({ claim }) => claim));
  return all.flatMap(({ pvcs }) => pvcs).filter((pvc) => !saved.has(pvc));
}

const formatPause = (ms: number): string => `${(Math.ceil(ms / 100) / 10).toFixed(1)} s`;

/** Returns the PVCs that have no new, complete backup. Does nothing without a bucket. */
export async function backUpPvcsAndReport(
  terminal: Terminal,
  work: PvcWork,
  select: (pvc: { metadata: PvcName }) => boolean,
): Promise<string[]> {
  return reportPvcBackups(terminal, (await backUpPvcs(work, select)) ?? []);
}
