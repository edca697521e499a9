/** The grammar of `pvc` and `reattach`. */
import { InvalidArgumentError, Option } from "commander";
import type { Command } from "commander";
import type { PvcName } from "../../clients/kube/volumes";
import type { PvcFilesFlags } from "../../backups/commands/pvcs/browse";
import type { PvcRestoreFlags } from "../../backups/commands/pvcs/restore";
import type { PvcMoveFlags } from "../commands/move/command";
import type { PvcRescueFlags } from "../../recovery/commands/rescue/command";
import type { JsonFlag } from "../../commands/terminal/terminal";
import type { CliContext } from "../../cli/commandLine/invocation";
import { parseNonEmptyText } from "../../cli/commandLine/values";

const NAMESPACE = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
const PVC = /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/;

export function addPvcCommands(program: Command, context: CliContext): void {
  const { terminal, shared, withStack, end } = context;
  const pvcs = program
    .command("pvc")
    .description("back up, restore and move PVCs, which hold the data of apps");
  pvcs
    .command("password")
    .description("print the password that opens the backups")
    .action(async () => {
      const { pvcPasswordCommand } = await import("../../backups/commands/setup/secrets.js");
      await pvcPasswordCommand(await shared());
    });
  pvcs
    .command("backup")
    .description("back up the PVCs now, and wait for the result")
    .argument("[names...]", "namespaces, or PVCs as NAMESPACE/NAME; default: all", collectSelection)
    .action(async (names: string[]) => {
      const { pvcBackupCommand } = await import("../../backups/commands/pvcs/command.js");
      end(await pvcBackupCommand(terminal, names, await shared()));
    });
  pvcs
    .command("check")
    .description("run the daily check of all backups now, and wait for the result")
    .option("--json", "print the result as JSON")
    .action(async (flags: JsonFlag) => {
      const { pvcCheckCommand } = await import("../../backups/commands/pvcs/command.js");
      end(await pvcCheckCommand(terminal, await withStack(flags)));
    });
  pvcs
    .command("list")
    .description("list the backups of a namespace or a PVC, or all PVCs that have backups")
    .argument("[name]", "a namespace, or a PVC as NAMESPACE/NAME", parseSelection)
    .option("--json", "print the result as JSON")
    .action(async (name: PvcName | string | undefined, flags: JsonFlag) => {
      const { pvcSnapshotsCommand } = await import("../../backups/commands/pvcs/browse.js");
      end(await pvcSnapshotsCommand(terminal, name, await withStack(flags)));
    });
  pvcs
    .command("files")
    .description("list the files in a backup, or get one file or directory back")
    .argument("<pvc>", "NAMESPACE/NAME", parsePvc)
    .argument("[path]", "a file or directory in the PVC; default: all of it")
    .option("--snapshot <id>", "an ID from `pvc list`; default: the last backup", parseSnapshotId)
    .option("-o, --output <name>", "fetch it under this new name", parseNonEmptyText)
    .addOption(new Option("--put-back", "put it back into the PVC").conflicts("output"))
    .option("-y, --yes", "do not ask before --put-back replaces it")
    .addOption(new Option("--json", "print the list as JSON").conflicts(["output", "putBack"]))
    .action(async (name: PvcName, path: string | undefined, flags: Partial<PvcFilesFlags>) => {
      const { pvcFilesCommand } = await import("../../backups/commands/pvcs/browse.js");
      end(await pvcFilesCommand(terminal, name, path ?? "", await withStack(flags)));
    });
  pvcs
    .command("restore")
    .description(
      "take a namespace or a PVC back to a backup, or give it the data that it waits for",
    )
    .argument("<names...>", "namespaces, or PVCs as NAMESPACE/NAME", collectSelection)
    .option(
      "--to <run>",
      'for a namespace: an ID from `pvc list`, or a time in UTC such as "2027-01-31 02:15"',
      parseNonEmptyText,
    )
    .option(
      "--snapshot <id>",
      "an ID from `pvc list`, of any PVC; for a PVC that has lost its volume, " +
        "the default is the last backup of that volume",
      parseSnapshotId,
    )
    .option("--from <pvc>", "take the last backup of another PVC", parsePvc)
    .option("--partial", "if the backup is damaged, restore its intact files")
    .option("-y, --yes", "do not ask")
    .action(async (names: string[], flags: Partial<PvcRestoreFlags>) => {
      const { pvcRestoreCommand } = await import("../../backups/commands/pvcs/restore.js");
      end(await pvcRestoreCommand(terminal, names, await withStack(flags)));
    });
  pvcs
    .command("rescue")
    .description("fetch the last writes of a PVC from the old disks of a host that has come back")
    .argument("<pvc>", "NAMESPACE/NAME", parsePvc)
    .requiredOption("--host <name>", "the hypervisor; it may have forget: true", parseNonEmptyText)
    .requiredOption("-o, --output <name>", "a new directory for the files", parseNonEmptyText)
    .option("--volume <name>", "the directory pvc-ID, if you must choose", parseNonEmptyText)
    .action(async (name: PvcName, flags: Pick<PvcRescueFlags, "host" | "output" | "volume">) => {
      const { pvcRescueCommand } = await import("../../recovery/commands/rescue/command.js");
      await pvcRescueCommand(terminal, name, await withStack(flags));
    });
  pvcs
    .command("move")
    .description("move local PVCs to another worker; their apps are down during the copy")
    .argument("<pvcs...>", "NAMESPACE/NAME", collectPvc)
    .requiredOption("--to <worker>", "the VM that gets them", parseNonEmptyText)
    .option("-y, --yes", "do not ask")
    .action(async (names: PvcName[], flags: Pick<PvcMoveFlags, "to" | "yes">) => {
      const { pvcMoveCommand } = await import("../commands/move/command.js");
      end(await pvcMoveCommand(terminal, names, await withStack(flags)));
    });
  pvcs
    .command("accept")
    .description(
      "if you want no restore: keep the present data of a PVC, end its wait, and back it up",
    )
    .argument("<pvcs...>", "NAMESPACE/NAME", collectPvc)
    .option("-y, --yes", "do not ask before a PVC starts empty")
    .action(async (names: PvcName[], flags: { yes?: boolean }) => {
      const { pvcAcceptCommand } = await import("../../backups/commands/pvcs/accept.js");
      end(await pvcAcceptCommand(terminal, names, await withStack(flags)));
    });
  addReattachCommand(pvcs, context);
}

/** Adds `reattach` or `pvc reattach`. */
export function addReattachCommand(parent: Command, context: CliContext): void {
  const { terminal, withStack, end } = context;
  parent
    .command("reattach")
    .description("give a released volume, or a directory on a worker, to its PVC or another")
    .argument("<name>", "NAMESPACE/PVC, the volume, or a directory pvc-ID", parseNonEmptyText)
    .argument("[more...]", "further names; the PVCs of a namespace get their volumes together")
    .option(
      "--pvc <pvc>",
      "give it to this PVC (NAMESPACE/NAME), and not to the one that had it",
      parsePvc,
    )
    .option("-y, --yes", "do not ask before pods restart")
    .action(async (name: string, more: string[], flags: { yes?: boolean; pvc?: PvcName }) => {
      const { reattachCommand } = await import("../commands/reattach/command.js");
      const names = [...new Set([name, ...more])];
      end(await reattachCommand(terminal, names, await withStack({ yes: false, ...flags })));
    });
}

function collectSelection(text: string, earlier: string[] = []): string[] {
  parseSelection(text);
  return [...new Set([...earlier, text])];
}

function parseSelection(text: string): PvcName | string {
  const name = NAMESPACE.test(text) ? text : parsePvcArgument(text);
  if (name !== undefined) return name;
  throw new InvalidArgumentError("It must be a namespace, or NAMESPACE/NAME.");
}

/** Undefined unless the text has the form NAMESPACE/NAME. */
export function parsePvcArgument(text: string): PvcName | undefined {
  const [namespace = "", name = "", more] = text.split("/");
  const isPvc = NAMESPACE.test(namespace) && PVC.test(name) && more === undefined;
  return isPvc ? { namespace, name } : undefined;
}

function parsePvc(text: string): PvcName {
  const name = parsePvcArgument(text);
  if (name !== undefined) return name;
  throw new InvalidArgumentError("It must be NAMESPACE/NAME, as status lists it.");
}

function collectPvc(text: string, earlier: PvcName[] = []): PvcName[] {
  const others = earlier.filter(({ namespace, name }) => `${namespace}/${name}` !== text);
  return [...others, parsePvc(text)];
}

function parseSnapshotId(text: string): string {
  if (/^[0-9a-f]{8,64}$/.test(text)) return text;
  throw new InvalidArgumentError("It must be an ID that `pvc list` lists.");
}
