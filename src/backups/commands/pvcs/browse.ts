/** `pvc list` and `pvc files`: show what the bucket has, and get single files. */
import { posix } from "node:path";
import { printable } from "../../../base/printable";
import { takeReading } from "../../../base/reading";
import { within } from "../../../base/wait";
import { describePvcHistory, formatSnapshotTime } from "../../rules/history";
import { readBackupSettings } from "../../clients/installation";
import { isSnapshotIncomplete } from "../../rules/receipts";
import type { PvcSnapshot } from "../../rules/receipts";
import { describeBackupRuns } from "../../rules/runs";
import type { BackupRun } from "../../rules/runs";
import { pvcTitle } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { plural } from "../../../contract/plural";
import { openBackupAgents } from "../../observation/agent";
import type { Context } from "../../../provider/lifecycle/resource";
import { withStackCluster } from "../../../commands/stack/cluster";
import { CliError, EXIT, failUsage } from "../../../commands/terminal/errors";
import type { ExitCode } from "../../../commands/terminal/errors";
import type { StackFlags } from "../../../commands/terminal/target";
import { printJson } from "../../../commands/terminal/terminal";
import type { JsonFlag, Terminal } from "../../../commands/terminal/terminal";
import {
  findBackupById,
  findLastBackup,
  listBucketBackups,
  readPvcHistory,
  readNamespaceRuns,
  withPvcRestic,
} from "./bucket";
import type { BucketWork } from "./bucket";
import { fetchBackupFile, listBackupFiles } from "./files";
import type { BackupFile } from "./files";
import { requireNewOutput } from "./output";
import { putBackFiles } from "./putBack";
import { PVC_WORK_SECONDS, withPvcWork } from "../../../pvcs/commands/work";

/** The cluster only tells which volume each PVC has now, so a command does not wait long for it. */
const CLUSTER_SECONDS = 15;

/** Runs work that needs only the bucket. */
function withBucket(
  terminal: Terminal,
  flags: StackFlags,
  use: (work: BucketWork, call: Context) => Promise<void>,
): Promise<ExitCode> {
  return withStackCluster(terminal, flags, async ({ context }) => {
    const call = within(context, PVC_WORK_SECONDS);
    const asked = withPvcWork(within(context, CLUSTER_SECONDS), ({ objects }) =>
      readBackupSettings(objects),
    );
    const cluster = await takeReading("the cluster", asked);
    call.signal.throwIfAborted();
    if (cluster.isRead) {
      await withPvcWork(call, (work) => use(work, call));
      return EXIT.done;
    }
    terminal.note(`warning: only the bucket is read, and not the cluster: ${cluster.reason}`);
    await use({ agents: openBackupAgents(call), call }, call);
    return EXIT.done;
  });
}

/** `name`: a PVC, or a namespace. Without one, it lists each PVC that has backups. */
export function pvcSnapshotsCommand(
  terminal: Terminal,
  name: PvcName | string | undefined,
  flags: StackFlags & JsonFlag,
): Promise<ExitCode> {
  return withBucket(terminal, flags, async (work) => {
    const { json, lines } = await (typeof name === "object"
      ? listPvc(work, name)
      : name === undefined
        ? listAllPvcs(work)
        : listNamespace(work, name));
    if (flags.json) printJson(terminal, json);
    else terminal.print(lines.join("\n"));
  });
}

interface Listing {
  json: object;
  lines: string[];
}

async function listAllPvcs(work: BucketWork): Promise<Listing> {
  const claims = (await listBucketBackups(work)).map(({ name, snapshots, renamedTo }) => ({
    claim: pvcTitle(name),
    backups: snapshots.length,
    newest: snapshots.at(-1)?.time ?? "",
    renamedTo: renamedTo && pvcTitle(renamedTo),
  }));
  const lines = claims.map(
    ({ claim, backups, newest, renamedTo }) =>
      `${claim}: ${plural(backups, "backup")}, the last of ${formatSnapshotTime(newest)}` +
      (renamedTo === undefined ? "" : ` (renamed to ${renamedTo})`),
  );
  if (lines.length === 0) lines.push("The bucket has no backup of a PVC.");
  return { json: { claims }, lines };
}

async function listPvc(work: BucketWork, name: PvcName): Promise<Listing> {
  const history = await readPvcHistory(work, name);
  const backups = history.all.map((one) => ({
    ...toBackupJson(one),
    isOfPresentVolume: work.objects ? history.own.includes(one) : null,
  }));
  // Without the cluster, the marks compare each backup with the last one.
  const last = history.all.at(-1)?.receipt?.volume;
  const own = work.objects ? history.own : history.all.filter((b) => b.receipt?.volume === last);
  const lines = describePvcHistory({ ...history, own });
  return { json: { claim: pvcTitle(name), backups }, lines };
}

async function listNamespace(work: BucketWork, namespace: string): Promise<Listing> {
  const runs = await readNamespaceRuns(work, namespace);
  const toJson = ({ id, time, isComplete, isOneMoment, spreadMs, backups }: BackupRun) => ({
    id,
    time,
    isComplete,
    isOneMoment,
    spreadMs,
    backups: [...backups].map(([name, one]) => ({
      claim: pvcTitle({ namespace, name }),
      ...toBackupJson(one),
    })),
  });
  return { json: { namespace, runs: runs.map(toJson) }, lines: describeBackupRuns(runs) };
}

/** Null stands for what the backup has not recorded. */
const toBackupJson = (snapshot: PvcSnapshot) => ({
  id: snapshot.id,
  time: snapshot.time,
  files: snapshot.content?.files ?? null,
  bytes: snapshot.content?.bytes ?? null,
  isComplete: snapshot.receipt ? !isSnapshotIncomplete(snapshot) : null,
});

export interface PvcFilesFlags extends StackFlags, JsonFlag {
  snapshot?: string;
  output?: string;
  putBack?: boolean;
  yes?: boolean;
}

/** `given`: a path in the PVC. It lists that path, fetches it to `output`, or puts it back. */
export function pvcFilesCommand(
  terminal: Terminal,
  name: PvcName,
  given: string,
  flags: PvcFilesFlags,
): Promise<ExitCode> {
  const { snapshot: id, output, putBack = false, yes = false } = flags;
  const path = posix.resolve("/", given).slice(1);
  if (output !== undefined) requireNewOutput(output);
  if (putBack && path === "") {
    const remedy = `For all files: ${ownCommand(`pvc restore ${pvcTitle(name)} --snapshot ID`)}`;
    failUsage("--put-back needs the path of a file or a directory", remedy);
  }
  return withBucket(terminal, flags, async (work, call) => {
    const { from, snapshot } = await (id
      ? findBackupById(work, id, name)
      : findLastBackup(work, name));
    const files = await withPvcRestic(work, (restic) =>
      listBackupFiles(restic, snapshot, path, output === undefined),
    );
    const backup = `the backup of ${pvcTitle(from)} from ${formatSnapshotTime(snapshot.time)}`;
    const top = files.find((one) => one.path === path);
    if (top === undefined) {
      const words = `pvc files ${pvcTitle(from)} --snapshot ${snapshot.id.slice(0, 8)}`;
      const remedy = `To list its files: ${ownCommand(words)}`;
      throw new CliError(`${backup} has no ${printable(path)}`, EXIT.failed, remedy);
    }
    if (putBack) {
      const wanted = { into: name, snapshot, backup, top, files, yes };
      await withPvcWork(call, (inCluster) => putBackFiles(inCluster, wanted));
      terminal.print(`${pvcTitle(name)} has ${printable(path)} of ${backup}.`);
    } else if (output === undefined) {
      const listed = files.filter((one) => one.path !== "");
      terminal.note(`Files in ${backup}:`);
      if (flags.json)
        printJson(terminal, { claim: pvcTitle(from), snapshot: snapshot.id, files: listed });
      else for (const file of listed) terminal.print(describeFile(file));
    } else if (top.type !== "file" && top.type !== "dir") {
      const what = `${printable(path)} is a ${top.type}, and has no content`;
      throw new CliError(what, EXIT.failed, "Fetch its directory instead.");
    } else {
      await withPvcRestic(work, (restic) => fetchBackupFile(restic, snapshot, top, output));
      terminal.print(`${output} has ${printable(path) || "all files"} of ${backup}.`);
    }
  });
}

function describeFile({ path, type, bytes, modified }: BackupFile): string {
  const size = type === "file" ? bytes.toLocaleString("en") : "";
  const name = printable(path) + (type === "dir" ? "/" : "");
  return `${formatSnapshotTime(modified)}  ${size.padStart(15)}  ${name}`;
}
