/** Lets the workers back up their PVCs now, side by side. */
import { randomUUID } from "node:crypto";
import { ProviderError } from "../../../base/errors";
import { printable } from "../../../base/printable";
import { claimOutcome } from "../../../clients/backups/agent";
import type { BackupRunRequest, ClaimOutcome } from "../../../clients/backups/agent";
import { readBackupSettings } from "../../../clients/backups/installation";
import { placeClaims } from "../../../clients/backups/placement";
import { pvcTitle } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { listOwedData } from "../../../clients/owed/records";
import { getOrCreate } from "../../../contract/collections";
import { ownCommand } from "../../../contract/commands";
import { withRemedyBelow } from "../../../contract/faults";
import { continueOwedDataCommand } from "../../../contract/owedData";
import type { OwedData } from "../../../contract/owedData";
import { shortList } from "../../../contract/plural";
import { askBackupAgent } from "../../../observation/backupAgent";
import { explainBackupFault, explainCheckFaults } from "../../status/findings/backupFaults";
import type { Terminal } from "../../terminal/terminal";
import type { ClaimWork } from "./work";

const MAX_NAMES = 5;

/** What one worker has done. Without an error, each of its claims has an outcome. */
export interface WorkerBackups {
  claims: string[];
  outcomes: ClaimOutcome[];
  error?: ProviderError;
}

/** Backs up all PVCs of each namespace with a selected one. Undefined without a bucket. */
export async function backUpClaims(
  work: ClaimWork,
  select: (claim: { metadata: PvcName }) => boolean,
): Promise<WorkerBackups[] | undefined> {
  const settings = await readBackupSettings(work.objects);
  if (settings === undefined) return undefined;
  const byNode = new Map<string | undefined, string[]>();
  const [placed, owed] = await Promise.all([
    placeClaims(work.objects, settings),
    listOwedData(work.objects),
  ]);
  const selected = placed.map(({ claim }) => claim).filter(select);
  const namespaces = new Set(selected.map(({ metadata }) => metadata.namespace));
  const refused = owed
    .filter(({ claim }) => namespaces.has(claim.namespace) || select({ metadata: claim }))
    .map(refuseOwedClaim);
  for (const { claim, node } of placed) {
    if (!namespaces.has(claim.metadata.namespace)) continue;
    const title = pvcTitle(claim.metadata);
    if (claim.spec.volumeMode !== "Block") getOrCreate(byNode, node, () => []).push(title);
    else if (selected.includes(claim)) refused.push(refuseBlockClaim(title));
  }
  const run = { key: randomUUID(), time: new Date().toISOString() };
  const tried = await Promise.all(
    [...byNode].map(([node, claims]) => backUpOn(work, node, claims, run)),
  );
  return [...tried, ...refused];
}

function refuseOwedClaim(owed: OwedData): WorkerBackups {
  const remedy = `To bring it: ${continueOwedDataCommand(owed)}`;
  const error = new ProviderError("input", "it waits for its data", remedy);
  return { claims: [pvcTitle(owed.claim)], outcomes: [], error };
}

function refuseBlockClaim(claim: string): WorkerBackups {
  const remedy = explainCheckFaults([{ kind: "block", claim }])[0]?.remedy;
  const error = new ProviderError("input", "it has volumeMode: Block, and so no files", remedy);
  return { claims: [claim], outcomes: [], error };
}

async function backUpOn(
  { agents, call }: ClaimWork,
  node: string | undefined,
  claims: string[],
  run: BackupRunRequest,
): Promise<WorkerBackups> {
  const remedy = `For the cause: ${ownCommand("status")}`;
  if (node === undefined) {
    const error = new ProviderError(
      "operation",
      "no ready worker is known to have the volume",
      remedy,
    );
    return { claims, outcomes: [], error };
  }
  try {
    const request = { task: "backup", claims, run } as const;
    const outcomes = await askBackupAgent(agents, request, claimOutcome.array(), node);
    const isDone = (claim: string): boolean => outcomes.some((one) => one.claim === claim);
    if (claims.every(isDone)) return { claims, outcomes };
    const what = `the PVC has left ${node}, or has got another volume meanwhile`;
    return { claims, outcomes, error: new ProviderError("operation", what, "Repeat the command.") };
  } catch (error) {
    if (call.signal.aborted || !(error instanceof ProviderError)) throw error;
    return { claims, outcomes: [], error };
  }
}

/** Returns the PVCs that have no new, complete backup. */
export function reportClaimBackups(terminal: Terminal, all: readonly WorkerBackups[]): string[] {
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
  for (const { claims, error } of all) {
    if (error === undefined) continue;
    const left = claims.filter((claim) => !outcomes.some((one) => one.claim === claim));
    reportError(`no new backup of ${shortList(MAX_NAMES, left)}: ${error.message}`);
  }
  const saved = new Set(complete.map(({ claim }) => claim));
  return all.flatMap(({ claims }) => claims).filter((claim) => !saved.has(claim));
}

const formatPause = (ms: number): string => `${(Math.ceil(ms / 100) / 10).toFixed(1)} s`;

/** Returns the PVCs that have no new, complete backup. Does nothing without a bucket. */
export async function backUpClaimsAndReport(
  terminal: Terminal,
  work: ClaimWork,
  select: (claim: { metadata: PvcName }) => boolean,
): Promise<string[]> {
  return reportClaimBackups(terminal, (await backUpClaims(work, select)) ?? []);
}
