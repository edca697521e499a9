/** The commands that maintain hosts and volumes. */
import type { Command } from "commander";
import type { PurgeOptions } from "../../commands/erase/purge";
import { addReattachCommand } from "../../pvcs/cli";
import type { CliContext } from "./invocation";
import { collectOption } from "./values";

export function addMaintenanceCommands(program: Command, context: CliContext): void {
  const { terminal, shared, withStack, end } = context;
  program
    .command("restart")
    .description("drain and restart VMs, with the same safety checks as up")
    .argument(
      "<vms...>",
      "the VMs to restart; this command does not apply your edits of the site file",
    )
    .option("-y, --yes", "do not ask")
    .action(async (vms: string[], { yes = false }: { yes?: boolean }) => {
      const { restartCommand } = await import("../../commands/machines/restart.js");
      end(await restartCommand(terminal, [...new Set(vms)], await withStack({ yes })));
    });

  addReattachCommand(program, context);

  program
    .command("purge")
    .description("permanently delete volumes or VMs that the site no longer uses")
    .argument("<name>", "VM, VM.VOLUME, a released volume, its PVC, or a directory pvc-ID")
    .argument("[more...]", "further names")
    .option("--erase", "erase all data of a VM that has left the site: its volumes and its /etc")
    .option("--host <name>", "the hypervisor, if several have an object of this name")
    .option(
      "--confirm <name>",
      "the same name again, to skip the question; repeat for several",
      collectOption,
    )
    .action(async (name: string, more: string[], flags: Partial<PurgeOptions>) => {
      const { purgeCommand } = await import("../../commands/erase/purge.js");
      await purgeCommand(terminal, [name, ...more], await withStack(flags));
    });

  program
    .command("destroy")
    .description("remove the VMs and the cluster; first shows the plan, and asks")
    .option("--erase", "also erase the volumes, each VM's /etc, and the backups on the hosts")
    .option("--confirm <stack>", "the name of the stack, to skip the question")
    .option("--recover-lock", "remove the lock of a killed job, if that job also had this option")
    .action(async (flags: { erase?: boolean; confirm?: string; recoverLock?: boolean }) => {
      const { destroyCommand } = await import("../../commands/erase/destroy.js");
      await destroyCommand(terminal, await withStack({ erase: false, ...flags }));
    });

  program
    .command("drain")
    .description("move the pods away from a host before maintenance")
    .argument("<hypervisor>", "its name in the site")
    .action(async (host: string) => {
      const { runDrain } = await import("../../commands/machines/drain.js");
      await runDrain(terminal, host, await shared());
    });

  program
    .command("undrain")
    .description("let the VMs of a drained host run pods again")
    .argument("<hypervisor>", "its name in the site")
    .action(async (host: string) => {
      const { runUndrain } = await import("../../commands/machines/drain.js");
      end(await runUndrain(terminal, host, await shared()));
    });

  program
    .command("keep-off")
    .description("stop the old VMs of a host that has come back, now and at each boot")
    .argument("<hypervisor>", "its name in the site; it may have forget: true")
    .argument("[vms...]", "default: those that the site no longer has on this host")
    .option("--confirm <hypervisor>", "its name again, to skip the question about VMs of the site")
    .action(async (host: string, vms: string[], flags: { confirm?: string }) => {
      const { keepOffCommand } = await import("../../commands/machines/keepOff.js");
      await keepOffCommand(terminal, host, [...new Set(vms)], await withStack(flags));
    });

  program
    .command("authorize-keys")
    .description("install ssh.operatorKeys in the running VMs, if you have lost your SSH key")
    .action(async () => {
      const { runAuthorizeKeys } = await import("../../commands/machines/authorizeKeys.js");
      await runAuthorizeKeys(terminal, await shared());
    });
}
