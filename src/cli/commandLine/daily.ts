/** The commands of every day. */
import { setImmediate } from "node:timers/promises";
import type { Command } from "commander";
import type { CliContext } from "./invocation";
import { parseWatchInterval, parsePositiveInt } from "./values";

export function addDailyCommands(program: Command, invocation: CliContext): void {
  const { terminal, plain, shared, withStack, sharedWith, end } = invocation;
  program
    .command("up")
    .description("show the plan, ask, and deploy the site")
    .argument("[pulumi-options...]", "options for pulumi preview and pulumi up, after --")
    .option("-y, --yes", "do not ask")
    .option("--take-over", "manage existing VMs and cluster objects that are not in the state")
    .action(async (options: string[], flags: { yes?: boolean; takeOver?: boolean }) => {
      // The code loads while Pulumi names the stack.
      const [{ target, args }, { upCommand }] = await Promise.all([
        sharedWith(options),
        setImmediate().then(() => import("../../commands/deploy/up.js")),
      ]);
      end(await upCommand(terminal, { yes: false, ...flags, ...target }, args));
    });

  program
    .command("kubeconfig")
    .description("write the kubeconfig of the stack's cluster to a file with mode 0600")
    .argument("[file]", "where to write it", "kubeconfig")
    .action(async (file: string) => {
      const { kubeconfigCommand } = await import("../../commands/machines/kubeconfig.js");
      await kubeconfigCommand(terminal, file, await shared());
    });

  program
    .command("status")
    .description("show the hypervisors, the VMs, the cluster, and what needs attention")
    .option("--ownership", "also list whether Pulumi or Flux changes each object")
    .option("--json", "print it as JSON")
    .option("--watch [seconds]", "repeat at this interval; default: 10", parseWatchInterval)
    .action(async (flags: { json?: boolean; ownership?: boolean; watch?: number | true }) => {
      const { json = false, ownership = false, watch } = flags;
      const every = watch === undefined ? {} : { watch: watch === true ? 10 : watch };
      const { statusCommand } = await import("../../commands/status/command.js");
      end(await statusCommand(terminal, await withStack({ json, ownership, ...every })));
    });

  program
    .command("ssh")
    .description("open a shell or run a command on a VM or a hypervisor")
    .argument("<name>", "a VM or a hypervisor")
    .argument("[command...]", "a command with its options; ssh returns its exit code")
    .option("-t, --tty", "give the command a terminal, as ssh -t does")
    .action(async (name: string, command: string[], { tty = false }: { tty?: boolean }) => {
      const { sshLoginCommand } = await import("../../commands/machines/ssh.js");
      end(await sshLoginCommand(terminal, name, command, await withStack({ tty })));
    });

  program
    .command("logs")
    .description("print the console of a VM, even if the VM does not boot")
    .argument("<name>", "a VM")
    .option("-f, --follow", "print new lines until interrupted")
    .option("-n, --lines <number>", "print this many of the last lines", parsePositiveInt, 1000)
    .action(async (name: string, flags: { follow?: boolean; lines: number }) => {
      const { logsCommand } = await import("../../commands/machines/logs.js");
      const verbatim = { ...terminal, print: (line: string) => plain.print(line) };
      await logsCommand(verbatim, name, await withStack({ follow: false, ...flags }));
    });
}
