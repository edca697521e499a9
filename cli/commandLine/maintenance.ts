/** The commands that maintain hosts, volumes and backups. */
import type { Command } from "commander";
import type { PurgeOptions } from "../commands/purge";
import type { RecoverFlags } from "../commands/recover";
import type { CliContext } from "./invocation";
import { collectOption, parseNonEmptyText } from "./values";

export function addMaintenanceCommands(
  program: Command,
  { terminal, shared, end }: CliContext,
): void {
  program
    .command("restart")
    .description("drain and restart VMs, in the order and with the checks of up")
    .argument("<vms...>", "VMs of the stack; no edit of the site is applied")
    .option("-y, --yes", "do not ask")
    .action(async (vms: string[], { yes = false }: { yes?: boolean }) => {
      const { restartCommand } = await import("../commands/restart.js");
      end(await restartCommand(terminal, [...new Set(vms)], { yes, ...(await shared()) }));
    });

  program
    .command("reattach")
    .description("give a released volume of the cluster back to its claim")
    .argument("<name>", "NAMESPACE/CLAIM, or the volume, as status lists it", parseNonEmptyText)
    .option("--yes", "do not ask before pods restart")
    .action(async (name: string, { yes = false }: { yes?: boolean }) => {
      const { reattachCommand } = await import("../commands/reattach.js");
      end(await reattachCommand(terminal, name, { yes, ...(await shared()) }));
    });

  program
    .command("purge")
    .description("remove retained or released volumes, or orphans, of this stack for good")
    .argument("<name>", "VM, VM.VOLUME, or a released volume or its claim, as status lists it")
    .argument("[more...]", "further names")
    .option("--erase", "erase all data of a VM that has left the site: its volumes and its /etc")
    .option("--host <name>", "the hypervisor, if several have an object of this name")
    .option(
      "--confirm <name>",
      "the same name again, to skip the question; once for each",
      collectOption,
    )
    .action(async (name: string, more: string[], flags: Partial<PurgeOptions>) => {
      const { purgeCommand } = await import("../commands/purge.js");
      end(await purgeCommand(terminal, [name, ...more], { ...flags, ...(await shared()) }));
    });

  program
    .command("destroy")
    .description("show what goes and what stays, ask, and remove the VMs and the cluster")
    .option("--erase", "also erase the volumes, each VM's /etc, and the backups")
    .option("--confirm <stack>", "the name of the stack, to skip the question")
    .option("--recover-lock", "remove the lock that a killed job with this option has left")
    .action(async (flags: { erase?: boolean; confirm?: string; recoverLock?: boolean }) => {
      const { destroyCommand } = await import("../commands/destroy.js");
      end(await destroyCommand(terminal, { erase: false, ...flags, ...(await shared()) }));
    });

  program
    .command("drain")
    .description("drain all nodes on a hypervisor before maintenance")
    .argument("<hypervisor>")
    .action(async (host: string) => {
      const { runDrain } = await import("../commands/drain.js");
      end(await runDrain(terminal, host, await shared()));
    });

  program
    .command("undrain")
    .description("make the nodes on a drained hypervisor schedulable again")
    .argument("<hypervisor>")
    .action(async (host: string) => {
      const { runUndrain } = await import("../commands/drain.js");
      end(await runUndrain(terminal, host, await shared()));
    });

  program
    .command("authorize-keys")
    .description("after the loss of a key, bring ssh.operatorKeys into the running VMs")
    .action(async () => {
      const { runAuthorizeKeys } = await import("../commands/authorizeKeys.js");
      end(await runAuthorizeKeys(terminal, await shared()));
    });
}

export function addBackupCommands(program: Command, { terminal, shared, end }: CliContext): void {
  const backups = program
    .command("backup")
    .description("make an encrypted backup of the stack's cluster now")
    .action(async () => {
      const { backupCommand } = await import("../commands/backup.js");
      end(await backupCommand(terminal, await shared()));
    });
  backups
    .command("list")
    .description("list the backups on the hypervisors")
    .action(async () => {
      const { backupListCommand } = await import("../commands/backup.js");
      end(await backupListCommand(terminal, await shared()));
    });
  backups
    .command("fetch")
    .description("copy a backup to this machine, encrypted")
    .argument("[name]", "default: the newest")
    .option("-o, --output <file>", "default: its name, in the current directory")
    .action(async (name: string | undefined, flags: { output?: string }) => {
      const { backupFetchCommand } = await import("../commands/backup.js");
      end(await backupFetchCommand(terminal, name, { ...flags, ...(await shared()) }));
    });
  backups
    .command("verify")
    .description("check that a cluster can be restored from a backup; contacts no host")
    .argument("<file>")
    .requiredOption("--identity <file>", "the key of a recipient, from age-keygen or SSH")
    .action(async (file: string, { identity }: { identity: string }) => {
      const { backupVerifyCommand } = await import("../commands/backup.js");
      end(await backupVerifyCommand(terminal, { file, identity }));
    });

  program
    .command("recover")
    .description("bring the site back after the loss of hosts, the cluster or the state")
    .option("--confirm <stack>", "the name of the stack, instead of typing it")
    .option("--backup <file>", "a backup of the cluster; default: the newest that is found")
    .option("--identity <file>", "a further key for the backups of the cluster")
    .option("--new-cluster", "replace a lost cluster from Git, also if it has a backup")
    .option("--skip-unreadable", "go on without the backups that cannot be opened")
    .option("--lost-disk <hosts...>", "hosts that have lost the disk of /var/lib, but not NixOS")
    .action(async (flags: RecoverFlags) => {
      const { recoverCommand } = await import("../commands/recover.js");
      end(await recoverCommand(terminal, await shared(), flags));
    });
  program
    .command("restore")
    .description("restore a cluster that has lost its quorum or its data from a backup")
    .argument("<file>", "a backup, as backup fetch writes it")
    .requiredOption("--identity <file>", "the key of a recipient, from age-keygen or SSH")
    .option("--yes", "do not ask")
    .option("--force", "with --yes: also if the cluster still has a quorum")
    .action(async (file: string, flags: { identity: string; yes?: boolean; force?: boolean }) => {
      const { identity, yes = false, force = false } = flags;
      const { restoreCommand } = await import("../commands/restore.js");
      end(await restoreCommand(terminal, { file, identity }, { yes, force, ...(await shared()) }));
    });
}
