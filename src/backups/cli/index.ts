/** The grammar of `backup`, `recover` and `restore`. */
import type { Command } from "commander";
import type { RecoverFlags } from "../../recovery/commands/recover/command";
import type { ExitCode } from "../../commands/terminal/errors";
import type { JsonFlag } from "../../commands/terminal/terminal";
import type { CliContext } from "../../cli/commandLine/invocation";

const BACKUP_HELP = "a file, or the name of a backup; default: the newest";
const IDENTITY_HELP = "a private age or SSH key; default: the keys of the stack and your own";

interface IdentityFlag {
  identity?: string;
}

export function addBackupCommands(program: Command, context: CliContext): void {
  const { terminal, shared, withStack, end } = context;
  const backups = program
    .command("backup")
    .summary("set up backups, or back up the cluster and its PVCs now")
    .description(
      "back up the cluster's objects and keys, and the PVCs, which hold the data of apps",
    )
    .option("--all", "exit with 5 if data is left out: a hostPath, or PVCs without a bucket")
    .action(async (flags: { all?: boolean }) => {
      const { backUpEverything } = await import("../commands/all.js");
      end(await backUpEverything(terminal, await withStack(flags)));
    });
  backups
    .command("setup")
    .description(
      "set up daily backups of the cluster and the PVCs, make the first backups, and check them",
    )
    .argument(
      "[address]",
      "s3:https://HOST/BUCKET, or rest:https://HOST for restic's server; needed only the first time",
    )
    .option("--no-deploy", "only write the site file and the secrets; needs no cluster")
    .option("-y, --yes", "do not ask")
    .action(async (address: string | undefined, given: { yes?: boolean; deploy: boolean }) => {
      const { backupSetUpCommand } = await import("../commands/setup/setUp.js");
      const { withStackForRecovery } = await import("../../recovery/commands/recover/stack.js");
      const flags = await withStack(given);
      const setUp = (): Promise<ExitCode> => backupSetUpCommand(terminal, address, flags);
      // On a new machine, the backend has no stack yet.
      end(await (given.deploy ? setUp() : withStackForRecovery(flags, setUp)));
    });
  backups
    .command("list")
    .description("list the cluster's backups on the hypervisors")
    .option("--json", "print the result as JSON")
    .action(async (flags: JsonFlag) => {
      const { backupListCommand } = await import("../commands/cluster/backup.js");
      end(await backupListCommand(terminal, await withStack(flags)));
    });
  backups
    .command("fetch")
    .description("download an encrypted backup of the cluster")
    .argument("[name]", "default: the newest on the hypervisors")
    .option("-o, --output <file>", "default: its name, in the current directory")
    .action(async (name: string | undefined, flags: { output?: string }) => {
      const { backupFetchCommand } = await import("../commands/cluster/backup.js");
      end(await backupFetchCommand(terminal, name, await withStack(flags)));
    });
  backups
    .command("verify")
    .alias("check")
    .description("check that a cluster can be restored from a backup")
    .argument("[file]", BACKUP_HELP)
    .option("--identity <file>", IDENTITY_HELP)
    .option("--json", "print the result as JSON")
    .action(async (backup: string | undefined, { identity, ...flags }: IdentityFlag & JsonFlag) => {
      const { backupVerifyCommand } = await import("../commands/cluster/backup.js");
      const { withChosenBackup } = await import("../commands/cluster/choice.js");
      const choice = { backup, identity, command: "backup verify", findStack: shared };
      end(
        await withChosenBackup(terminal, choice, (chosen) =>
          backupVerifyCommand(terminal, chosen, flags),
        ),
      );
    });
  addRestoreCommand(backups, context);

  program
    .command("recover")
    .description("bring the site back after the loss of hosts, the cluster or the state")
    .option("--confirm <stack>", "the name of the stack, to skip the question")
    .option("--backup <file>", "a backup of the cluster, or its name; default: the newest")
    .option("--identity <file>", "a further private key that opens backups of the cluster")
    .option("--new-cluster", "build a lost cluster anew from Git, even if it has a backup")
    .option("--skip-unreadable", "go on without the backups that cannot be opened")
    .option(
      "--lost-disk <names...>",
      "these hosts have lost the disk of /var/lib, or these volumes (VM.VOLUME) their image",
    )
    .option("--keep <vms...>", "keep these VMs, even if an earlier recovery has replaced them")
    .option(
      "--abandon <vms...>",
      "create these VMs again with new disks; the old disks stay on the host",
    )
    .action(async (flags: RecoverFlags) => {
      const { recoverCommand } = await import("../../recovery/commands/recover/command.js");
      end(await recoverCommand(terminal, await shared(), flags));
    });
  addRestoreCommand(program, context);
}

/** Adds `restore` or `backup restore`. */
function addRestoreCommand(parent: Command, { terminal, withStack, end }: CliContext): void {
  parent
    .command("restore")
    .description("restore the cluster's Kubernetes objects from a backup")
    .argument("[file]", BACKUP_HELP)
    .option("--identity <file>", IDENTITY_HELP)
    .option("-y, --yes", "do not ask")
    .option("--force", "with --yes: restore even if more than half of the controllers still work")
    .action(
      async (
        backup: string | undefined,
        given: IdentityFlag & { yes?: boolean; force?: boolean },
      ) => {
        const { identity, yes = false, force = false } = given;
        const { restoreCommand } = await import("../../recovery/commands/restore.js");
        const { withChosenBackup } = await import("../commands/cluster/choice.js");
        const flags = await withStack({ yes, force });
        const choice = {
          backup,
          identity,
          command: "restore",
          findStack: () => Promise.resolve(flags),
        };
        end(
          await withChosenBackup(terminal, choice, (chosen) =>
            restoreCommand(terminal, chosen, flags),
          ),
        );
      },
    );
}
