/** Lets the workers back up their PVCs now, side by side. */
import { randomUUID } from "node:crypto";
import { ProviderError } from "../../base/errors";
import type { Limits } from "../../base/wait";
import { pvcOutcome } from "../clients/agent";
import type { BackupRunRequest, PvcOutcome } from "../clients/agent";
import { readBackupSettings } from "../clients/installation";
import { placePvcs } from "../clients/placement";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { pvcTitle } from "../../clients/kube/volumes";
import type { PvcName } from "../../clients/kube/volumes";
import { listOwedData } from "../../pvcs/clients/owed/records";
import { BACKUP_ANNOTATION } from "../contract/backups";
import { getOrCreate } from "../../contract/collections";
import { ownCommand } from "../../contract/commands";
import { continueOwedDataCommand } from "../../pvcs/contract/owedData";
import type { OwedData } from "../../pvcs/contract/owedData";
import { askBackupAgent } from "../observation/agent";
import type { BackupAgents } from "../observation/agent";

interface BackupWork {
  objects: ObjectApi;
  agents: BackupAgents;
  call: Limits;
}

/** What one worker has done. Without an error, each of its PVCs has an outcome. */
export interface WorkerBackups {
  pvcs: string[];
  outcomes: PvcOutcome[];
  error?: ProviderError;
}

/** Backs up all PVCs of each namespace with a selected one. Undefined without a bucket. */
export async function backUpPvcs(
  work: BackupWork,
  select: (pvc: { metadata: PvcName }) => boolean,
): Promise<WorkerBackups[] | undefined> {
  const settings = await readBackupSettings(work.objects);
  if (settings === undefined) return undefined;
  const byNode = new Map<string | undefined, string[]>();
  const [placed, owed] = await Promise.all([
    placePvcs(work.objects, settings),
    listOwedData(work.objects),
  ]);
  const selected = placed.map(({ pvc }) => pvc).filter(select);
  const namespaces = new Set(selected.map(({ metadata }) => metadata.namespace));
  const refused = owed
    .filter(({ claim }) => namespaces.has(claim.namespace) || select({ metadata: claim }))
    .map(refuseOwedPvc);
  for (const { pvc, node } of placed) {
    if (!namespaces.has(pvc.metadata.namespace)) continue;
    const title = pvcTitle(pvc.metadata);
    if (pvc.spec.volumeMode !== "Block") getOrCreate(byNode, node, () => []).push(title);
    else if (selected.includes(pvc)) refused.push(refuseBlockPvc(title));
  }
  const run = { key: randomUUID(), time: new Date().toISOString() };
  const tried = await Promise.all(
    [...byNode].map(([node, pvcs]) => backUpOn(work, node, pvcs, run)),
  );
  return [...tried, ...refused];
}

function refuseOwedPvc(owed: OwedData): WorkerBackups {
  const remedy = `To bring it: ${continueOwedDataCommand(owed)}`;
  const error = new ProviderError("input", "it waits for its data", remedy);
  return { pvcs: [pvcTitle(owed.claim)], outcomes: [], error };
}

function refuseBlockPvc(pvc: string): WorkerBackups {
  const remedy =
    "Let its app write a dump to another PVC, and give this one the annotation " +
    `${BACKUP_ANNOTATION}: "false".`;
  const error = new ProviderError("input", "it has volumeMode: Block, and so no files", remedy);
  return { pvcs: [pvc], outcomes: [], error };
}

async function backUpOn(
  { agents, call }: BackupWork,
  node: string | undefined,
  pvcs: string[],
  run: BackupRunRequest,
): Promise<WorkerBackups> {
  const remedy = `For the cause: ${ownCommand("status")}`;
  if (node === undefined) {
    const error = new ProviderError(
      "operation",
      "no ready worker is known to have the volume",
      remedy,
    );
    return { pvcs, outcomes: [], error };
  }
  try {
    const request = { task: "backup", claims: pvcs, run } as const;
    const outcomes = await askBackupAgent(agents, request, pvcOutcome.array(), node);
    const isDone = (pvc: string): boolean => outcomes.some((one) => one.claim === pvc);
    if (pvcs.every(isDone)) return { pvcs, outcomes };
    const what = `the PVC has left ${node}, or has got another volume meanwhile`;
    return { pvcs, outcomes, error: new ProviderError("operation", what, "Repeat the command.") };
  } catch (error) {
    if (call.signal.aborted || !(error instanceof ProviderError)) throw error;
    return { pvcs, outcomes: [], error };
  }
}
