/**
 * The command line: its commands, options and help. An action imports its command when it runs, so
 * that the help and the other commands do not load that code.
 */
import { resolve } from "node:path";
import { Command, InvalidArgumentError } from "commander";
import type { ParseOptionsResult } from "commander";
import { adviseFor } from "./advice";
import type { ApplyFlags } from "./commands/apply";
import type { CopyFlags } from "./commands/copy";
import type { DriftFlags } from "./commands/drift";
import type { PreviewFlags } from "./commands/preview";
import type { PurgeOptions } from "./commands/purge";
import { CliError, EXIT } from "./errors";
import { addHelp } from "./help";
import type { InitFlags } from "./init/request";
import { projectAt, takePlace } from "./state/target";
import type { Place, StackFlags } from "./state/target";
import { withAdvice } from "./terminal";
import type { Terminal } from "./terminal";

/** What each command needs, besides its own arguments. */
interface Invocation {
  /** It gives each command in a text the target of this one. */
  terminal: Terminal;
  /** It leaves text as it is. */
  plain: Terminal;
  /** The options of the program as they are, for a command that works without a stack too. */
  place: () => Place;
  /** The project and the stack. A command calls this or `sharedWith`, once. */
  shared: () => Promise<StackFlags>;
  /** The same with options for Pulumi, which may name them too. Returns the other options. */
  sharedWith: (options: readonly string[]) => Promise<{ target: StackFlags; args: string[] }>;
  /** Takes the exit code of the command. */
  end: (code: number) => void;
}

export function makeProgram(
  terminal: Terminal,
  version: string,
  end: (code: number) => void,
): Command {
  const program = new Program("pulumi-microvm")
    .description("Sets up, changes and operates a site of microVMs on NixOS hypervisors.")
    .version(version)
    .option("-C, --cwd <directory>", "the Pulumi project; default: the current directory")
    .option("-s, --stack <name>", "the stack; default: the selected one")
    .showHelpAfterError("(pulumi-microvm --help lists commands and options)")
    .exitOverride();
  const place = (): Place => {
    const { cwd, stack } = program.opts<{ cwd?: string; stack?: string }>();
    const found = { directory: projectAt(resolve(cwd ?? ".")), stack, hasCwd: cwd !== undefined };
    adviseFor(found);
    return found;
  };
  const sharedWith: Invocation["sharedWith"] = async (options) => {
    const taken = takePlace(place(), options);
    const { resolveStack } = await import("./state/selection.js");
    return { target: await resolveStack(taken.place), args: taken.args };
  };
  const shared = async (): Promise<StackFlags> => (await sharedWith([])).target;

  // In the order of use, which is that of --help.
  const invocation = {
    terminal: withAdvice(terminal),
    plain: terminal,
    place,
    shared,
    sharedWith,
    end,
  };
  addInitCommand(program.commandsGroup("Set up:"), invocation);
  addGuestKeyCommand(program, invocation);
  addCheckCommands(program, invocation);
  addDailyCommands(program.commandsGroup("Every day:"), invocation);
  addReviewCommands(program.commandsGroup("Review changes:"), invocation);
  addCopyCommands(program.commandsGroup("Temporary clusters:"), invocation);
  addMaintenanceCommands(program.commandsGroup("Maintain:"), invocation);
  addBackupCommands(program, invocation);
  program.commandsGroup("Help:").helpCommand(true);
  addHelp(program);
  return program;
}

function addInitCommand(program: Command, { plain, end }: Invocation): void {
  program
    .command("init")
    .description("read NixOS hosts, and write the repository of a site that fits them")
    .argument("[hosts...]", "[USER@]HOST, as for ssh")
    .option("--from-inventory <file>", "import the VMs of an Ansible inventory with microvm_host")
    .option("-y, --yes", "accept the proposal; never trusts a host key")
    .option("--cluster", "a Kubernetes cluster; default: if the hosts have room for one")
    .option("--no-cluster", "only VMs")
    .option("--gitops", "Flux runs the cluster, with Gitea, OpenEBS, and Ceph if it fits")
    .option("--no-gitops", "only Cilium; the default, but a terminal asks")
    .option("--manage-system", "replace the hosts' own configuration with one in the repository")
    .option("--copies <count>", "a site of throw-away copies; default stack: dev", wholeNumber)
    .option("--add", "add the hosts to the existing site")
    .option("--name <name>", "of the project; default: that of the directory")
    .option("--operator-key <file>", "may log in to the VMs; default: your own keys", collect)
    .option("--addresses <range>", "for VMs and Services: FIRST-LAST, or ADDRESS/PREFIX")
    .option("--host-key <fingerprint>", "trust this key, which known_hosts lacks", collect)
    .option("--state-version <release>", "with --manage-system, if /etc/nixos does not have it")
    .action(async (hosts: string[], flags: Omit<InitFlags, "directory" | "stack">) => {
      // The directory may be missing, and a project in a parent directory is another one.
      const { cwd = ".", stack } = program.opts<{ cwd?: string; stack?: string }>();
      const place = { directory: resolve(cwd), ...(stack !== undefined && { stack }) };
      const { init } = await import("./commands/init.js");
      end(await init(plain, hosts, { ...flags, ...place }));
    });
}

function addGuestKeyCommand(program: Command, { terminal, shared, end }: Invocation): void {
  program
    .command("guest-key")
    .description("keep the SSH host key of a VM as a secret, and print its age recipient")
    .argument("<vms...>", "VMs of the site; a VM without a key gets a new one")
    .option("--ssh", "print the public SSH key instead, as agenix needs it")
    .option("--from-host", "if the VM has another key than the secret, replace the secret")
    .action(async (vms: string[], flags: { ssh?: boolean; fromHost?: boolean }) => {
      const { guestKey } = await import("./commands/guestKey.js");
      end(
        await guestKey(terminal, vms, {
          ssh: false,
          fromHost: false,
          ...flags,
          ...(await shared()),
        }),
      );
    });
}

function addReviewCommands(program: Command, { terminal, sharedWith, end }: Invocation): void {
  program
    .command("preview")
    .description("preview changes, and comment on a pull request")
    .argument("[pulumi-options...]", "options for pulumi preview, after --")
    .option("--out <directory>", "write comment.md, report.md and preview.json there")
    .option("--comment", "write the comment on the pull request")
    .option("--pull-request <number>", "default: the one of the workflow", wholeNumber)
    .option("--account <name>", "owner of the comment; default: the token's account")
    .option("--json", "print the report as JSON")
    .action(async (options: string[], flags: Partial<PreviewFlags>) => {
      const { target, args } = await sharedWith(options).catch(asFailedPreview);
      const given = { comment: false, json: false, ...flags, ...target };
      const { preview } = await import("./commands/preview.js");
      end(await preview(terminal, given, args));
    });

  program
    .command("apply")
    .description("run pulumi up if the plan has not changed since its review")
    .argument("[pulumi-options...]", "options for pulumi preview and pulumi up, after --")
    .option("--hash <hash>", "hash of the reviewed plan; default: from the comment, or ask")
    .option("--pull-request <number>", "default: the one merged with the commit", wholeNumber)
    .option("--account <name>", "owner of the comment; default: the token's account")
    .action(async (options: string[], flags: Omit<ApplyFlags, "directory" | "stack">) => {
      const { apply } = await import("./commands/apply.js");
      const { target, args } = await sharedWith(options);
      end(await apply(terminal, { ...flags, ...target }, args));
    });

  program
    .command("drift")
    .description("report differences between the hosts and the recorded state")
    .argument("[pulumi-options...]", "options for pulumi preview, after --")
    .option("--issue", "open, update or close the drift issue of the stack")
    .option("--account <name>", "owner of the issue; default: the token's account")
    .action(async (options: string[], flags: Partial<DriftFlags>) => {
      const { drift } = await import("./commands/drift.js");
      const { target, args } = await sharedWith(options).catch(asFailedPreview);
      end(await drift(terminal, { issue: false, ...flags, ...target }, args));
    });

  program
    .command("queue")
    .description("on Gitea or Forgejo, wait until earlier jobs of these workflows have ended")
    .argument("<workflows...>", "names of their files, including that of this job")
    .action(async (workflows: string[]) => {
      const { queue } = await import("./commands/queue.js");
      end(await queue(terminal, workflows));
    });
}

function addCopyCommands(program: Command, { terminal, place, shared, end }: Invocation): void {
  const copy = program
    .command("copy")
    .description("take, list and remove the throw-away copies of a site with `copies`");
  const command = (name: string, description: string): Command =>
    copy.command(name).description(description).option("--json", "print the result as JSON");
  const ofHolder = (name: string, description: string): Command =>
    command(name, description)
      .argument("<holder>", "any text, such as pr-17", someText)
      .option("--unlock", "remove the locks that a killed command of this holder has left");
  ofHolder("up", "bring up a free copy, or update and extend the holder's copy")
    .option("--kubeconfig <file>", "default: kubeconfig-STACK in the project", someText)
    .action(async (holder: string, flags: Partial<CopyFlags>) => {
      const { copyUp } = await import("./commands/copy.js");
      end(await copyUp(terminal, holder, { ...flags, ...(await shared()) }));
    });
  command("list", "list holders and expiry").action(async (flags: Partial<CopyFlags>) => {
    const { copyList } = await import("./commands/copy.js");
    end(await copyList(terminal, { ...flags, ...(await shared()) }));
  });
  ofHolder("down", "erase the holder's copy, with all its data").action(
    async (holder: string, flags: Partial<CopyFlags>) => {
      const { copyDown } = await import("./commands/copy.js");
      end(await copyDown(terminal, holder, { ...flags, ...(await shared()) }));
    },
  );
  command("sweep", "erase the expired copies").action(async (flags: Partial<CopyFlags>) => {
    const { copySweep } = await import("./commands/copy.js");
    end(await copySweep(terminal, { ...flags, ...(await shared()) }));
  });
  copy
    .command("comment")
    .description("in a workflow, report the test of a copy on the pull request")
    .argument("<up>", "the outcome of that step: success, failure, cancelled or skipped")
    .argument("<test>", "the same for the tests")
    .argument("<down>", "the same for copy down")
    .option("--account <name>", "owner of the comment; default: the token's account")
    .action(async (up: string, test: string, down: string, flags: { account?: string }) => {
      const { copyComment } = await import("./forge/copyComment.js");
      end(await copyComment(terminal, { up, test, down }, { ...flags, ...place() }));
    });
}

function addDailyCommands(program: Command, invocation: Invocation): void {
  const { terminal, plain, shared, sharedWith, end } = invocation;
  program
    .command("up")
    .description("show the plan, ask, and deploy the site")
    .argument("[pulumi-options...]", "options for pulumi preview and pulumi up, after --")
    .option("-y, --yes", "do not ask")
    .action(async (options: string[], { yes = false }: { yes?: boolean }) => {
      const { up } = await import("./commands/up.js");
      const { target, args } = await sharedWith(options);
      end(await up(terminal, { yes, ...target }, args));
    });

  program
    .command("kubeconfig")
    .description("write the kubeconfig of the stack's cluster to a file with mode 0600")
    .argument("[file]", "where to write it", "kubeconfig")
    .action(async (file: string) => {
      const { kubeconfig } = await import("./commands/kubeconfig.js");
      end(await kubeconfig(terminal, file, await shared()));
    });

  program
    .command("status")
    .description("show the hypervisors, the VMs, the cluster, and what needs attention")
    .option("--ownership", "also list whether Pulumi or Flux changes each object")
    .option("--json", "print it as JSON")
    .option("--watch [seconds]", "repeat at this interval; default: 10", seconds)
    .action(async (flags: { json?: boolean; ownership?: boolean; watch?: number | true }) => {
      const { json = false, ownership = false, watch } = flags;
      const every = watch === undefined ? {} : { watch: watch === true ? 10 : watch };
      const { status } = await import("./commands/status.js");
      end(await status(terminal, { json, ownership, ...every, ...(await shared()) }));
    });

  program
    .command("ssh")
    .description("open a shell or run a command on a VM or a hypervisor")
    .argument("<name>", "a VM or a hypervisor")
    .argument("[command...]", "with its options; the exit code is that of the command")
    .option("-t, --tty", "give the command a terminal, as ssh -t does")
    .action(async (name: string, command: string[], { tty = false }: { tty?: boolean }) => {
      const { ssh } = await import("./commands/ssh.js");
      end(await ssh(terminal, name, command, { tty, ...(await shared()) }));
    });

  program
    .command("logs")
    .description("print the console of a VM, also of one that does not boot")
    .argument("<name>", "a VM")
    .option("-f, --follow", "print new lines until interrupted")
    .option("-n, --lines <number>", "how many of the last lines", wholeNumber, 1000)
    .action(
      async (name: string, { follow = false, lines }: { follow?: boolean; lines: number }) => {
        const { logs } = await import("./commands/logs.js");
        end(
          await logs({ ...terminal, print: (line) => plain.print(line) }, name, {
            follow,
            lines,
            ...(await shared()),
          }),
        );
      },
    );
}

function addMaintenanceCommands(program: Command, { terminal, shared, end }: Invocation): void {
  program
    .command("reattach")
    .description("give a released volume of the cluster back to its claim")
    .argument("<name>", "NAMESPACE/CLAIM, or the volume, as status lists it", someText)
    .option("--yes", "do not ask before pods restart")
    .action(async (name: string, { yes = false }: { yes?: boolean }) => {
      const { reattach } = await import("./commands/reattach.js");
      end(await reattach(terminal, name, { yes, ...(await shared()) }));
    });

  program
    .command("purge")
    .description("remove retained or released volumes, or orphans, of this stack for good")
    .argument("<name>", "VM, VM.VOLUME, or a released volume or its claim, as status lists it")
    .argument("[more...]", "further names")
    .option("--erase", "erase all data of a VM that has left the site: its volumes and its /etc")
    .option("--host <name>", "the hypervisor, if several have an object of this name")
    .option("--confirm <name>", "the same name again, to skip the question; once for each", collect)
    .action(async (name: string, more: string[], flags: Partial<PurgeOptions>) => {
      const { purge } = await import("./commands/purge.js");
      end(await purge(terminal, [name, ...more], { ...flags, ...(await shared()) }));
    });

  program
    .command("destroy")
    .description("show what goes and what stays, ask, and remove the VMs and the cluster")
    .option("--erase", "also erase the volumes, each VM's /etc, and the backups")
    .option("--confirm <stack>", "the name of the stack, to skip the question")
    .action(async (flags: { erase?: boolean; confirm?: string }) => {
      const { destroy } = await import("./commands/destroy.js");
      end(await destroy(terminal, { erase: false, ...flags, ...(await shared()) }));
    });

  program
    .command("drain")
    .description("drain all nodes on a hypervisor before maintenance")
    .argument("<hypervisor>")
    .action(async (host: string) => {
      const { drain } = await import("./commands/drain.js");
      end(await drain(terminal, host, await shared()));
    });

  program
    .command("undrain")
    .description("make the nodes on a drained hypervisor schedulable again")
    .argument("<hypervisor>")
    .action(async (host: string) => {
      const { undrain } = await import("./commands/drain.js");
      end(await undrain(terminal, host, await shared()));
    });

  program
    .command("authorize-keys")
    .description("after the loss of a key, bring ssh.operatorKeys into the running VMs")
    .action(async () => {
      const { authorizeKeys } = await import("./commands/authorizeKeys.js");
      end(await authorizeKeys(terminal, await shared()));
    });
}

function addBackupCommands(program: Command, { terminal, shared, end }: Invocation): void {
  const backups = program
    .command("backup")
    .description("make an encrypted backup of the stack's cluster now")
    .action(async () => {
      const { backup } = await import("./commands/backup.js");
      end(await backup(terminal, await shared()));
    });
  backups
    .command("list")
    .description("list the backups on the hypervisors")
    .action(async () => {
      const { backupList } = await import("./commands/backup.js");
      end(await backupList(terminal, await shared()));
    });
  backups
    .command("fetch")
    .description("copy a backup to this machine, encrypted")
    .argument("[name]", "default: the newest")
    .option("-o, --output <file>", "default: its name, in the current directory")
    .action(async (name: string | undefined, flags: { output?: string }) => {
      const { backupFetch } = await import("./commands/backup.js");
      end(await backupFetch(terminal, name, { ...flags, ...(await shared()) }));
    });
  backups
    .command("verify")
    .description("check that a cluster can be restored from a backup; contacts no host")
    .argument("<file>")
    .requiredOption("--identity <file>", "the key of a recipient, from age-keygen or SSH")
    .action(async (file: string, { identity }: { identity: string }) => {
      const { backupVerify } = await import("./commands/backup.js");
      end(await backupVerify(terminal, { file, identity }));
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
      const { restore } = await import("./commands/restore.js");
      end(await restore(terminal, { file, identity }, { yes, force, ...(await shared()) }));
    });
}

function addCheckCommands(program: Command, { terminal, place, end }: Invocation): void {
  program
    .command("validate")
    .description("check the site file, the GitOps tree and the flake; contacts no host")
    .option("--site <file>", "default: the stack's site file")
    .option("--no-flake", "do not evaluate the flake")
    .option("--no-tree", "do not read the GitOps tree")
    .action(async (flags: { site?: string; flake: boolean; tree: boolean }) => {
      const { validate } = await import("./commands/validate.js");
      end(await validate(terminal, { ...flags, ...place() }));
    });

  program
    .command("doctor")
    .description("list missing requirements of this machine and of each host, with remedies")
    .option("--site <file>", "default: the stack's site file")
    .option("--no-hosts", "only this machine")
    .action(async (flags: { site?: string; hosts: boolean }) => {
      const { doctor } = await import("./commands/doctor.js");
      end(await doctor(terminal, { ...flags, ...place() }));
    });
}

/** Without its stack, a preview has errors. */
function asFailedPreview(error: unknown): never {
  if (!(error instanceof CliError) || error.exitCode !== EXIT.failed) throw error;
  throw new CliError(error.message, EXIT.blocked, error.remedy);
}

const collect = (value: string, values: string[] = []): string[] => [...values, value];

function someText(text: string): string {
  if (text === "") throw new InvalidArgumentError("It must not be empty.");
  return text;
}

function seconds(text: string): number {
  const value = wholeNumber(text);
  if (value > 86_400) throw new InvalidArgumentError("It must be at most a day.");
  return value;
}

function wholeNumber(text: string): number {
  if (!/^[1-9]\d{0,9}$/.test(text)) {
    throw new InvalidArgumentError("It must be a whole number of at least 1.");
  }
  return Number(text);
}

/**
 * In `ssh kw1 ls -s`, the option belongs to `ls`. Commander's `passThroughOptions` cannot do this:
 * it would reject the options of the program after a command, as in `status --stack prod`.
 */
class Program extends Command {
  override parseOptions(words: string[]): ParseOptionsResult {
    const start = this.startOfRemoteCommand(words);
    if (start === undefined) return super.parseOptions(words);
    return super.parseOptions([...words.slice(0, start), "--", ...words.slice(start)]);
  }

  /** The index of the third word that is no option, if the first is `ssh`. */
  private startOfRemoteCommand(words: readonly string[]): number | undefined {
    const withValue = this.options.filter((one) => one.required).flatMap((o) => [o.short, o.long]);
    const operands: number[] = [];
    for (let index = 0; index < words.length && words[index] !== "--"; index++) {
      if (withValue.includes(words[index])) index++;
      else if (words[index]?.startsWith("-") === false) operands.push(index);
    }
    const [command = 0, , start] = operands;
    return words[command] === "ssh" ? start : undefined;
  }
}
