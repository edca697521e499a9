/** `pulumi-microvm backup`: makes, lists, fetches and checks backups of the stack's cluster. */
import { createWriteStream, openSync } from "node:fs";
import { resolve } from "node:path";
import { takeReading } from "../../../base/reading";
import { shellWord } from "../../../base/shell";
import { readClusterUpload } from "../../clients/check";
import { ownCommand } from "../../../contract/commands";
import { plural } from "../../../contract/plural";
import { BYTES_PER_MIB } from "../../../contract/sizes";
import { listBackups } from "../../observation/clusterBackups";
import type { ClusterBackup } from "../../observation/clusterBackups";
import { backUpCluster, fetchBackup } from "../../provider/backups";
import type { Context } from "../../../provider/lifecycle/resource";
import { withStackCluster } from "../../../commands/stack/cluster";
import { EXIT, isFindingError } from "../../../commands/terminal/errors";
import type { ExitCode } from "../../../commands/terminal/errors";
import type { StackFlags } from "../../../commands/terminal/target";
import { printJson } from "../../../commands/terminal/terminal";
import type { JsonFlag, Terminal } from "../../../commands/terminal/terminal";
import { moveFileAside } from "../../../commands/terminal/userFile";
import { requireOutputDirectory, writeWholeOutput } from "../pvcs/output";
import type { VerifiedBackup } from "./archive";
import { chooseBackup } from "./choice";
import type { ChosenClusterBackup } from "./choice";

/** How a backup begins. A fetch may replace an earlier one. */
const AGE_HEADER = "age-encryption.org/v1\n";

/** Returns whether the backup has reached each place that should have it. */
export async function backUpClusterAndReport(
  terminal: Terminal,
  context: Context,
): Promise<boolean> {
  const made = await backUpCluster(context.pool, context);
  terminal.print(`${made.name} (${mebibytes(made.bytes)}) is on ${made.hosts.join(" and ")}`);
  for (const [host, reason] of made.uncopied) {
    terminal.note(`nothing was copied from or to ${host}: ${reason}`);
  }
  const isStored = await reportUpload(terminal, context, made.name);
  return made.uncopied.size === 0 && isStored;
}

/** Returns false if the upload to the bucket has failed, or if that is unknown. */
async function reportUpload(terminal: Terminal, context: Context, name: string): Promise<boolean> {
  const objects = context.pool.cluster().objects(context);
  const check = await takeReading("the upload", readClusterUpload(objects));
  if (!check.isRead) {
    terminal.note(
      `whether a bucket has it is unknown: ${check.reason}\n` +
        `  When the API answers, this shows the upload: ${ownCommand("status")}`,
    );
    return false;
  }
  const upload = check.value;
  if (upload?.name !== name) return true;
  if (upload.fault === "") terminal.print("Uploaded to the bucket.");
  else terminal.note(`the upload to the bucket has failed: ${upload.fault}`);
  return upload.fault === "";
}

export function backupListCommand(
  terminal: Terminal,
  flags: StackFlags & JsonFlag,
): Promise<ExitCode> {
  return withStackCluster(terminal, flags, async ({ context }) => {
    const { backups, unread } = await listBackups(context.pool, context);
    if (flags.json) printJson(terminal, { backups, unread: Object.fromEntries(unread) });
    else for (const one of backups) terminal.print(backupRow(one));
    if (backups.length === 0)
      terminal.note(`There is no backup. Make one: ${ownCommand("backup")}`);
    for (const [host, reason] of unread) terminal.note(`not read: ${host}: ${reason}`);
    return unread.size === 0 ? EXIT.done : EXIT.findings;
  });
}

const backupRow = ({ name, bytes, hosts }: ClusterBackup): string =>
  `${name}  ${mebibytes(bytes).padStart(9)}  ${hosts.join(", ")}`;

export interface BackupFetchFlags extends StackFlags {
  /** Default: the name of the backup, in the current directory. */
  output?: string;
}

/** Copies a backup to this machine. `name`: as `backup list` shows it. Default: the newest. */
export function backupFetchCommand(
  terminal: Terminal,
  name: string | undefined,
  flags: BackupFetchFlags,
): Promise<ExitCode> {
  return withStackCluster(terminal, flags, async ({ context }) => {
    const found = chooseBackup(await listBackups(context.pool, context), name, "backup fetch");
    const path = resolve(flags.output ?? found.name);
    requireOutputDirectory(path);
    await writeWholeOutput(path, async (part) => {
      // With a path, the stream would report an error when nothing listens to it yet.
      const target = createWriteStream(part, { fd: openSync(part, "wx", 0o600) });
      await fetchBackup(context.pool, context, found, target);
      moveFileAside(terminal, path, (head) => head.startsWith(AGE_HEADER));
    });
    const check = ownCommand(`backup verify ${shellWord(path)}`);
    terminal.print(`${path} is written. Check it: ${check}`);
    return EXIT.done;
  });
}

/** Checks that a cluster can be restored from the backup. */
export async function backupVerifyCommand(
  terminal: Terminal,
  { title, verify }: ChosenClusterBackup,
  { json }: JsonFlag,
): Promise<ExitCode> {
  try {
    const { verified } = await verify();
    const { cluster, caFingerprint, address, made, snapshotBytes } = verified;
    const backup = { cluster, caFingerprint, address, made, snapshotBytes };
    if (json) printJson(terminal, { file: title, backup, findings: [] });
    else terminal.print(`${title} is whole: ${describeBackup(verified)}`);
    return EXIT.done;
  } catch (error) {
    if (!json || !isFindingError(error)) throw error;
    const findings = [{ what: error.message, remedy: error.remedy ?? "" }];
    printJson(terminal, { file: title, backup: null, findings });
    return EXIT.findings;
  }
}

export const describeBackup = (verified: VerifiedBackup): string =>
  `the cluster ${verified.cluster} with the CA ${verified.caFingerprint}, made by the controller ` +
  `at ${verified.address} on ${backupTime(verified)}, ${mebibytes(verified.snapshotBytes)} of etcd`;

/** `2026-12-20 20:51 UTC (3 days ago)` */
export function backupTime({ made }: Pick<VerifiedBackup, "made">): string {
  const hours = Math.max(0, Math.floor((Date.now() - made.getTime()) / 3_600_000));
  const [count, unit] = hours < 48 ? [hours, "hour"] : [Math.floor(hours / 24), "day"];
  const time = made.toISOString().slice(0, 16).replace("T", " ");
  return `${time} UTC (${plural(count, unit)} ago)`;
}

const mebibytes = (bytes: number): string => `${(bytes / BYTES_PER_MIB).toFixed(1)} MiB`;
