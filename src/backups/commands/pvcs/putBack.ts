/** `pvc files --put-back`: lets the worker of a PVC put one file or directory back into it. */
import { ProviderError } from "../../../base/errors";
import { printable } from "../../../base/printable";
import { putBackResult } from "../../clients/agent";
import { placePvcs } from "../../clients/placement";
import type { PvcSnapshot } from "../../rules/receipts";
import { pvcTitle } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { askBackupAgent } from "../../observation/agent";
import { CliError, EXIT } from "../../../commands/terminal/errors";
import { askYesNo } from "../../../commands/terminal/question";
import type { BackupFile } from "./files";
import { requireBucket } from "../../../pvcs/commands/work";
import type { PvcWork } from "../../../pvcs/commands/work";

export interface PutBack {
  into: PvcName;
  snapshot: PvcSnapshot;
  /** The backup, as a message names it. */
  backup: string;
  top: BackupFile;
  /** `top`, and all that it contains. */
  files: readonly BackupFile[];
  /** The user agrees that it replaces what is there. */
  yes: boolean;
}

export async function putBackFiles(work: PvcWork, wanted: PutBack): Promise<void> {
  const { into, snapshot, backup, top, files, yes } = wanted;
  const node = await findWorker(work, into);
  const request = {
    task: "putBack",
    snapshot: snapshot.id,
    source: snapshot.storedAs.name,
    into,
    path: top.path,
    bytes: files.reduce((sum, { bytes }) => sum + bytes, 0),
    files: files.length,
  } as const;
  const isDone = async (replaces: boolean): Promise<boolean> =>
    (await askBackupAgent(work.agents, { ...request, replaces }, putBackResult, node)) === "done";
  if (await isDone(yes)) return;
  const path = printable(top.path);
  const loss = top.type === "dir" ? " All that is in it now is deleted." : "";
  const question = `${pvcTitle(into)} has ${path}.${loss} Replace it with that of ${backup}?`;
  if (!yes && !(await askYesNo(question, "Pass --yes.", false, work.call.signal))) {
    throw new CliError("nothing was put back", EXIT.usage);
  }
  if (await isDone(true)) return;
  const what = `the app has changed the directories of ${path} meanwhile`;
  throw new CliError(what, EXIT.failed, "Repeat the command.");
}

async function findWorker(work: PvcWork, name: PvcName): Promise<string> {
  const title = pvcTitle(name);
  const placed = await placePvcs(work.objects, await requireBucket(work));
  const found = placed.find(({ pvc }) => pvcTitle(pvc.metadata) === title);
  if (found?.node !== undefined) return found.node;
  const what =
    found === undefined
      ? `the cluster has no PVC ${title} that has a volume and gets backups`
      : `no ready worker is known to have the volume of ${title}`;
  throw new ProviderError("operation", what, `To list the PVCs: ${ownCommand("status")}`);
}
