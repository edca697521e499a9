/** The commands that write and check a site. */
import { resolve } from "node:path";
import { Argument, Option } from "commander";
import type { Command } from "commander";
import type { InitFlags } from "../../commands/setup/init/request";
import type { CliContext } from "./invocation";
import { collectOption, parsePositiveInt } from "./values";

export function addInitCommand(program: Command, { plain }: CliContext): void {
  program
    .command("init")
    .description("inspect your NixOS hosts, and write a site file for them")
    .argument("[hosts...]", "[USER@]HOST, as for ssh")
    .option("--from-inventory <file>", "import the VMs of an Ansible inventory with microvm_host")
    .option(
      "-y, --yes",
      "accept the proposal without asking; an unknown SSH host key is still rejected",
    )
    .option("--cluster", "add a Kubernetes cluster; the default if the hosts have room for one")
    .option("--no-cluster", "create only VMs")
    .option("--gitops", "deploy apps from Git: add Flux, the Git server Gitea, and storage")
    .option("--no-gitops", "add only the pod network Cilium; the default if init cannot ask")
    .addOption(
      new Option(
        "--storage <kind>",
        "the storage for PVCs; implies --gitops. Default: ceph if three hosts have room",
      )
        .choices(["local", "ceph"])
        .implies({ gitops: true }),
    )
    .option(
      "--bucket <address>",
      "back up to s3:https://HOST/BUCKET or rest:https://HOST; default: none if init cannot ask",
    )
    .option("--manage-system", "replace the hosts' own configuration with one in the repository")
    .option(
      "--copies <count>",
      "write a site for this many temporary clusters; default stack: dev",
      parsePositiveInt,
    )
    .option("--add", "add the hosts to the existing site")
    .option("--name <name>", "the project's name; default: the directory's name")
    .option(
      "--operator-key <file>",
      "a public SSH key that may log in to the VMs; default: your own keys",
      collectOption,
    )
    .option(
      "--addresses <range>",
      "free addresses for VMs and Services: FIRST-LAST, or ADDRESS/PREFIX",
    )
    .option(
      "--host-key <fingerprint>",
      "trust this host key, although it is not in known_hosts",
      collectOption,
    )
    .option(
      "--state-version <release>",
      "the hosts' system.stateVersion; for --manage-system, if /etc/nixos does not state it",
    )
    .action(async (hosts: string[], flags: Omit<InitFlags, "directory" | "stack">) => {
      // The directory may be missing, and a project in a parent directory is another one.
      const { cwd = ".", stack } = program.opts<{ cwd?: string; stack?: string }>();
      const place = { directory: resolve(cwd), ...(stack !== undefined && { stack }) };
      const { initCommand } = await import("../../commands/setup/init.js");
      await initCommand(plain, hosts, { ...flags, ...place });
    });
}

export function addGuestKeyCommand(program: Command, context: CliContext): void {
  const { terminal, withStack } = context;
  program
    .command("guest-key")
    .description(
      "keep the SSH host key of a VM as a secret, " +
        "and print the public age key with which you encrypt secrets for that VM",
    )
    .argument("<vms...>", "VMs of the site; a VM without a key gets a new one")
    .option("--ssh", "print the public SSH key instead, as agenix needs it")
    .option("--from-host", "replace the secret with the key that the VM has now")
    .action(async (vms: string[], flags: { ssh?: boolean; fromHost?: boolean }) => {
      const { guestKeyCommand } = await import("../../commands/machines/guestKey.js");
      const given = await withStack({ ssh: false, fromHost: false, ...flags });
      await guestKeyCommand(terminal, vms, given);
    });
}

export function addCheckCommands(program: Command, { terminal, place, end }: CliContext): void {
  program
    .command("doctor")
    .description("list missing requirements of this machine and of each host, with remedies")
    .option("--site <file>", "default: the stack's site file")
    .option("--no-hosts", "check only this machine")
    .option("--json", "print the result as JSON")
    .action(async (flags: { site?: string; hosts: boolean; json?: boolean }) => {
      const { doctorCommand } = await import("../../commands/setup/doctor.js");
      end(await doctorCommand(terminal, { ...flags, ...place() }));
    });

  program
    .command("validate")
    .description("check the site file, the files for Flux and the flake; contacts no host")
    .option("--site <file>", "default: the stack's site file")
    .option("--no-flake", "do not evaluate the flake")
    .option("--no-tree", "do not read the files for Flux")
    .option("--json", "print the result as JSON")
    .action(async (flags: { site?: string; flake: boolean; tree: boolean; json?: boolean }) => {
      const { validateCommand } = await import("../../commands/setup/validate.js");
      end(await validateCommand(terminal, { ...flags, ...place() }));
    });
}

export function addRenewCommands(program: Command, { terminal, place, end }: CliContext): void {
  program
    .command("upgrade")
    .description("give this repository another release of pulumi-microvm, and print the next steps")
    .argument(
      "[release]",
      "a tag or a commit, git+URL#TAG, or a file of npm pack; default: the release that runs",
    )
    .action(async (release: string | undefined) => {
      const { upgradeCommand } = await import("../../commands/setup/upgrade.js");
      end(await upgradeCommand(terminal, { directory: place().directory, release }));
    });

  program
    .command("renew-hosts")
    .description("update the modules in hosts/ to the versions in flake.lock")
    .action(async () => {
      const { renewHostsCommand } = await import("../../commands/setup/renewHosts.js");
      end(renewHostsCommand(terminal, place().directory));
    });

  program
    .command("renew-workflows")
    .description("update your CI workflows to this version, and keep your edits")
    .action(async () => {
      const { renewWorkflowsCommand } = await import("../../commands/setup/renewWorkflows.js");
      end(await renewWorkflowsCommand(terminal, place().directory));
    });
}

export function addCompletionCommands(program: Command, { plain }: CliContext): void {
  program
    .command("completion")
    .description("print the script that completes commands, VMs and stacks in a shell")
    .addArgument(new Argument("<shell>", "your shell").choices(["bash", "zsh", "fish"]))
    .action(async (shell: string) => {
      const { shellCompletionScript } = await import("../completion.js");
      plain.print(shellCompletionScript(shell).trimEnd());
    });

  program
    .command("complete", { hidden: true })
    .argument("[words...]", "the command line up to the cursor, after --")
    .action(async (words: string[]) => {
      const { listShellCompletions } = await import("../completion.js");
      for (const line of listShellCompletions(program, words)) plain.print(line);
    });
}
