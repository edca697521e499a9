/** The examples, notes and exit codes in `--help`. docs/commands.md is made from them too. */
import type { Command } from "commander";

const OVERVIEW = `
Examples:
  pulumi-microvm init --gitops root@hv1   write a site for this host
  pulumi-microvm doctor                   list what is missing
  pulumi-microvm up                       create the VMs and the cluster
  pulumi-microvm kubeconfig               write the file for kubectl
  pulumi-microvm ssh kw1                  open a shell in a VM
  pulumi-microvm logs kw1 -f              watch it boot

pulumi-microvm COMMAND --help has more examples.
pulumi-microvm backup --help says which command gets which data back.

Exit codes:
  0  done
  1  failed: Pulumi, the network or a host
  2  wrong arguments, or a setting is missing
  3  the preview has errors
  4  the plan differs from the reviewed plan
  5  a check has found a problem, such as an error in the site file`;

/** By command: what follows its name. A group also shows the first example of each member. */
const EXAMPLES: Readonly<Record<string, readonly string[]>> = {
  init: [
    "root@192.0.2.11 root@192.0.2.12 root@192.0.2.13",
    "--no-cluster --addresses 192.0.2.20-192.0.2.29 alice@nas",
    "-C my-site --gitops --storage local --yes hv1 hv2",
    "--add --manage-system hv4",
  ],
  "guest-key": ["web", "web db --ssh"],
  validate: ["", "--site stacks/test.yaml --no-flake"],
  upgrade: ["v0.19.0", "git+https://git.example.org/pulumi-microvm#v0.19.0"],
  "renew-hosts": [""],
  "renew-workflows": [""],
  doctor: ["", "--no-hosts"],
  completion: [
    "bash >>~/.bashrc",
    "zsh >>~/.zshrc",
    "fish >~/.config/fish/conf.d/pulumi-microvm.fish",
  ],
  up: ["", "--stack staging --yes"],
  restart: ["kw1", "kc1 kc2 kc3 --yes"],
  kubeconfig: ["", "~/.kube/prod"],
  status: ["--stack prod", "--watch 5"],
  ssh: ["hv1", "kw1 journalctl -u k0s -n 50", "kw1 'cat > /root/notes' < notes", "-t kw1 top"],
  logs: ["kw1", "kw1 -f -n 20"],
  preview: ["", "--out report -- --parallel 4"],
  apply: ["--hash 3f2a9c81d04e", "--pull-request 12"],
  drift: ["", "--issue"],
  queue: ["apply.yml destroy.yml"],
  "copy up": ["pr-17 -s dev", "pr-17 -s dev --json --kubeconfig kubeconfig"],
  "copy list": ["-s dev"],
  "copy down": ["pr-17 -s dev"],
  "copy sweep": ["-s dev"],
  "copy comment": ["success failure success -s dev"],
  "images load": ["shop.tar db.tar.gz", "-s dev --holder pr-17 - < shop.tar"],
  reattach: ["shop/data", "pvc-0f6c2d9e-41b7-4c55-9a3e-7d18b2c4e6a1 --yes"],
  purge: ["kw2.var kw2.osd", "--erase kw2", "kw2 --host hv2 --confirm kw2", "shop/data"],
  destroy: ["", "--erase", "--stack staging --erase --confirm staging"],
  drain: ["hv2"],
  undrain: ["hv2"],
  "keep-off": ["hv2", "hv2 kc1 kw2 --confirm hv2"],
  "authorize-keys": [""],
  backup: [""],
  "backup setup": ["s3:https://s3.example.org/backups", "--yes", "--no-deploy"],
  "backup list": ["", "--json"],
  "backup fetch": ["-o prod.age", "20261218T235800Z.tar.gz.age"],
  "backup verify": ["", "prod.age --identity key.txt"],
  "backup restore": [""],
  "pvc password": [""],
  "pvc backup": ["", "shop", "shop/data"],
  "pvc check": [""],
  "pvc list": ["", "shop/data", "shop/data --json"],
  "pvc files": ["shop/data", "shop/data photos/2026 -o photos"],
  "pvc restore": ["shop/data", "shop/data --snapshot 5f1c2b0a -y", "store/data --from shop/data"],
  "pvc rescue": ["shop/data --host hv2 -o rescued"],
  "pvc move": ["shop/data --to kw1"],
  "pvc accept": ["shop/data"],
  "pvc reattach": ["shop/data"],
  recover: ["", "--stack prod --confirm prod", "--backup prod.age --identity key.txt"],
  restore: ["", "20261218T235800Z.tar.gz.age", "prod.age --identity key.txt"],
};

const CREDENTIALS = `
The credentials come from the environment. A later run changes those that you
have set:
  s3:    BACKUP_ACCESS_KEY, BACKUP_SECRET_KEY, and optionally BACKUP_REGION
  rest:  BACKUP_REST_USER and BACKUP_REST_PASSWORD, if the server needs them
  both:  BACKUP_PASSWORD for existing backups; default: a new random password

To get an alarm, set BACKUP_PING_URL to the URL of your monitoring service.
You can also set it later, and repeat this command. A daily check calls the URL
if the backups are good. Your service must alert you when the calls stop.`;

const BUCKET_OF_INIT = `
--bucket takes the keys and the monitor's URL from the variables that
backup setup --help lists. On a terminal, init asks for those that are not set.`;

const DATA_COMMANDS = `
Which command gets which data back:
  pvc restore     the files of a PVC, from a backup in the bucket
  pvc files       one file or directory of a backup, to this machine
  pvc rescue      the last writes of a PVC, from a host that has come back
  reattach        the volume of a deleted PVC, if it is still on the disk
  backup restore  the cluster's Kubernetes objects, but not the files of PVCs
  recover         the VMs, the cluster and the PVCs, after you have lost
                  a host, the cluster or Pulumi's state

restore is short for backup restore, and reattach is short for pvc reattach.`;

const SEE_DATA_COMMANDS = `
pulumi-microvm backup --help says which command gets which data back.`;

/** By command: a text below its options. Each begins with an empty line. */
export const HELP_NOTES: Readonly<Record<string, string>> = {
  backup: DATA_COMMANDS,
  pvc: SEE_DATA_COMMANDS,
  restore: SEE_DATA_COMMANDS,
  "backup restore": SEE_DATA_COMMANDS,
  "pvc restore": SEE_DATA_COMMANDS,
  reattach: SEE_DATA_COMMANDS,
  "pvc reattach": SEE_DATA_COMMANDS,
  recover: SEE_DATA_COMMANDS,
  init: BUCKET_OF_INIT,
  "backup setup": CREDENTIALS,
};

/** The commands below this one, each before its own subcommands. */
export const listAllCommands = (parent: Command): Command[] =>
  parent.commands.flatMap((command) => [command, ...listAllCommands(command)]);

/** All commands that a help lists, except `help` itself. */
export const listVisibleCommands = (parent: Command): Command[] =>
  parent
    .createHelp()
    .visibleCommands(parent)
    .filter((command) => parent.commands.includes(command))
    .flatMap((command) => [command, ...listVisibleCommands(command)]);

/** The words after `pulumi-microvm`, as in `pvc restore`. */
export const fullCommandName = (command: Command): string =>
  command.parent ? `${fullCommandName(command.parent)} ${command.name()}`.trimStart() : "";

export const commandWithProgram = (command: Command): string =>
  `pulumi-microvm ${fullCommandName(command)}`.trimEnd();

export function listHelpExamples(command: Command): string[] {
  const name = fullCommandName(command);
  return [
    ...(EXAMPLES[name] ?? []).map((rest) => `pulumi-microvm ${name} ${rest}`.trimEnd()),
    ...command.commands.flatMap((member) => listHelpExamples(member).slice(0, 1)),
  ];
}

export function addHelpExamples(program: Command): void {
  program.addHelpText("after", OVERVIEW);
  for (const command of listAllCommands(program)) {
    command.addHelpText("after", HELP_NOTES[fullCommandName(command)] ?? "");
    command.addHelpText("after", () => ["\nExamples:", ...listHelpExamples(command)].join("\n  "));
  }
}
