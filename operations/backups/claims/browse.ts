/** `pvc list` and `pvc files`: show what the bucket has, and fetch single files. */
import { createWriteStream } from "node:fs";
import { posix } from "node:path";
import { printable } from "../../../base/printable";
import { backupFile } from "../../../clients/backups/agent";
import type { AgentRequest, BackupFile } from "../../../clients/backups/agent";
import { describeClaimHistory, formatSnapshotTime } from "../../../clients/backups/history";
import type { ClaimHistory } from "../../../clients/backups/history";
import { isSnapshotIncomplete } from "../../../clients/backups/receipts";
import { pvcTitle } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { plural } from "../../../contract/plural";
import { askBackupAgent } from "../../../observation/backupAgent";
import { CliError, EXIT } from "../../terminal/errors";
import type { ExitCode } from "../../terminal/errors";
import type { StackFlags } from "../../terminal/target";
import { printJson } from "../../terminal/terminal";
import type { JsonFlag, Terminal } from "../../terminal/terminal";
import { findBackupById, findLastBackup, listBucketBackups, readClaimHistory } from "./bucket";
import { withClaims } from "./command";
import { requireNewOutput, unpackArchiveInto, writeWholeOutput } from "./output";
import type { ClaimWork } from "./work";

/** Without a name, it lists each PVC that has backups. */
export function claimsSnapshotsCommand(
  terminal: Terminal,
  name: PvcName | undefined,
  flags: StackFlags & JsonFlag,
): Promise<ExitCode> {
  return withClaims(terminal, flags, async (work) => {
    if (name !== undefined) {
      const history = await readClaimHistory(work, name);
      if (flags.json) printJson(terminal, { claim: pvcTitle(name), backups: backupsJson(history) });
      else terminal.print(describeClaimHistory(history).join("\n"));
      return EXIT.done;
    }
    const claims = (await listBucketBackups(work)).map(({ name, snapshots }) => ({
      claim: pvcTitle(name),
      backups: snapshots.length,
      newest: snapshots.at(-1)?.time ?? "",
    }));
    const lines = claims.map(
      ({ claim, backups, newest }) =>
        `${claim}: ${plural(backups, "backup")}, the last of ${formatSnapshotTime(newest)}`,
    );
    if (flags.json) printJson(terminal, { claims });
    else terminal.print(lines.join("\n") || "The bucket has no backup of a PVC.");
    return EXIT.done;
  });
}

/** Null stands for what the backup has not recorded. */
const backupsJson = ({ all, own }: ClaimHistory): object[] =>
  all.map((snapshot) => ({
    id: snapshot.id,
    time: snapshot.time,
    files: snapshot.content?.files ?? null,
    bytes: snapshot.content?.bytes ?? null,
    isComplete: snapshot.receipt ? !isSnapshotIncomplete(snapshot) : null,
    isOfPresentVolume: own.includes(snapshot),
  }));

export interface ClaimFilesFlags extends StackFlags, JsonFlag {
  snapshot?: string;
  output?: string;
}

/** `given`: a path in the PVC. With `output`, it fetches that path, and otherwise lists it. */
export function claimFilesCommand(
  terminal: Terminal,
  name: PvcName,
  given: string,
  flags: ClaimFilesFlags,
): Promise<ExitCode> {
  const { snapshot: id, output } = flags;
  const path = posix.resolve("/", given).slice(1);
  if (output !== undefined) requireNewOutput(output);
  return withClaims(terminal, flags, async (work) => {
    const { from, snapshot } = await (id
      ? findBackupById(work, id, name)
      : findLastBackup(work, name));
    const place = { snapshot: snapshot.id, source: snapshot.storedAs.name, path };
    const request = { task: "files", ...place, isRecursive: output === undefined } as const;
    const files = await askBackupAgent(work.agents, request, backupFile.array());
    const backup = `the backup of ${pvcTitle(from)} from ${formatSnapshotTime(snapshot.time)}`;
    const top = files.find((one) => one.path === path);
    if (top === undefined) {
      const words = `pvc files ${pvcTitle(from)} --snapshot ${snapshot.id.slice(0, 8)}`;
      const remedy = `To list its files: ${ownCommand(words)}`;
      throw new CliError(`${backup} has no ${printable(path)}`, EXIT.failed, remedy);
    }
    if (output === undefined) {
      const listed = files.filter((one) => one.path !== "");
      terminal.note(`Files in ${backup}:`);
      if (flags.json)
        printJson(terminal, { claim: pvcTitle(from), snapshot: snapshot.id, files: listed });
      else for (const file of listed) terminal.print(describeFile(file));
    } else if (top.type !== "file" && top.type !== "dir") {
      const what = `${printable(path)} is a ${top.type}, and has no content`;
      throw new CliError(what, EXIT.failed, "Fetch its directory instead.");
    } else {
      await fetchTo(work, { task: "fetch", ...place, isDirectory: top.type === "dir" }, output);
      terminal.print(`${output} has ${printable(path) || "all files"} of ${backup}.`);
    }
    return EXIT.done;
  });
}

function describeFile({ path, type, bytes, modified }: BackupFile): string {
  const size = type === "file" ? bytes.toLocaleString("en") : "";
  const name = printable(path) + (type === "dir" ? "/" : "");
  return `${formatSnapshotTime(modified)}  ${size.padStart(15)}  ${name}`;
}

/** Only its user can read the output. */
function fetchTo(
  { agents }: ClaimWork,
  request: Extract<AgentRequest, { task: "fetch" }>,
  output: string,
): Promise<void> {
  return writeWholeOutput(output, (path) =>
    request.isDirectory
      ? unpackArchiveInto(path, (input) => agents.run(request, input))
      : agents.run(request, createWriteStream(path, { mode: 0o600 })),
  );
}
