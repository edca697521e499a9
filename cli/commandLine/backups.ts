/** The commands for backups of the cluster. */
import type { Command } from "commander";
import type { RecoverFlags } from "../../operations/recover/command";
import type { JsonFlag } from "../../operations/terminal/terminal";
import { namespaceOption, storeAddressArgument } from "./claims";
import type { CliContext } from "./invocation";

export function addBackupCommands(program: Command, context: CliContext): void {
  const { terminal, shared, withStack, end } = context;
  const backups = program
    .command("backup")
    .summary("set up backups, or back up the cluster now; with --all, also the PVCs")
    .description(
      "make an encrypted backup of the cluster's objects and keys now. Only with --all, it also " +
        "saves the data of apps",
    )
    .option("--all", "also back up the PVCs, as `pvc backup` does")
    .action(async (flags: { all?: boolean }) => {
      const { backupAllCommand, backupOnlyClusterCommand } =
        await import("../../operations/backups/all.js");
      end(
        await (flags.all ? backupAllCommand : backupOnlyClusterCommand)(terminal, await shared()),
      );
    });
  backups
    .command("setup")
    .description("set up daily backups of the cluster and the PVCs, make the first, and check them")
    .addArgument(storeAddressArgument())
    .addOption(namespaceOption())
    .option("-y, --yes", "do not ask")
    .action(async (address: string | undefined, flags: { namespace?: string[]; yes?: boolean }) => {
      const { backupSetUpCommand } = await import("../../operations/setup/backups/setUp.js");
      end(await backupSetUpCommand(terminal, address, await withStack(flags)));
    });
  backups
    .command("list")
    .description("list the cluster's backups on the hypervisors")
    .option("--json", "print the result as JSON")
    .action(async (flags: JsonFlag) => {
      const { backupListCommand } = await import("../../operations/backups/cluster/backup.js");
      end(await backupListCommand(terminal, await withStack(flags)));
    });
  backups
    .command("fetch")
    .description("copy a backup to this machine, encrypted")
    .argument("[name]", "default: the newest")
    .option("-o, --output <file>", "default: its name, in the current directory")
    .action(async (name: string | undefined, flags: { output?: string }) => {
      const { backupFetchCommand } = await import("../../operations/backups/cluster/backup.js");
      end(await backupFetchCommand(terminal, name, await withStack(flags)));
    });
  backups
    .command("verify")
    .alias("check")
    .description("check that a cluster can be restored from a backup; contacts no host")
    .argument("<file>", "a backup, as backup fetch writes it")
    .requiredOption("--identity <file>", "the key of a recipient, from age-keygen or SSH")
    .option("--json", "print the result as JSON")
    .action(async (file: string, { identity, ...flags }: { identity: string } & JsonFlag) => {
      const { backupVerifyCommand } = await import("../../operations/backups/cluster/backup.js");
      end(await backupVerifyCommand(terminal, { file, identity }, flags));
    });
  addRestoreCommand(backups, context);

  program
    .command("recover")
    .description("bring the site back after the loss of hosts, the cluster or the state")
    .option("--confirm <stack>", "the name of the stack, instead of typing it")
    .option("--backup <file>", "a backup of the cluster, or its name; default: the newest")
    .option("--identity <file>", "a further key for the backups of the cluster")
    .option("--new-cluster", "replace a lost cluster from Git, also if it has a backup")
    .option("--skip-unreadable", "go on without the backups that cannot be opened")
    .option("--lost-disk <hosts...>", "hosts that have lost the disk of /var/lib, but not NixOS")
    .option(
      "--keep <vms...>",
      "go on with these VMs, also if an earlier recovery has replaced them",
    )
    .option("--abandon <vms...>", "set the disks of these VMs aside, and make the VMs anew")
    .action(async (flags: RecoverFlags) => {
      const { recoverCommand } = await import("../../operations/recover/command.js");
      end(await recoverCommand(terminal, await shared(), flags));
    });
  addRestoreCommand(program, context);
}

/** Adds `restore` or `backup restore`. */
function addRestoreCommand(parent: Command, { terminal, withStack, end }: CliContext): void {
  parent
    .command("restore")
    .description("take the cluster's objects back to a backup; after a loss, see recover")
    .argument("<file>", "a backup, as backup fetch writes it")
    .requiredOption("--identity <file>", "the key of a recipient, from age-keygen or SSH")
    .option("-y, --yes", "do not ask")
    .option("--force", "with --yes: also if the cluster still has a quorum")
    .action(async (file: string, flags: { identity: string; yes?: boolean; force?: boolean }) => {
      const { identity, yes = false, force = false } = flags;
      const { restoreCommand } = await import("../../operations/backups/cluster/restore.js");
      end(await restoreCommand(terminal, { file, identity }, await withStack({ yes, force })));
    });
}
