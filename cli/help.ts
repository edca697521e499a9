/** The examples and exit codes in `--help`. */
import type { Command } from "commander";

const OVERVIEW = `
Examples:
  pulumi-microvm init root@192.0.2.11     write a site for this host
  pulumi-microvm doctor                   list what is missing
  pulumi-microvm up                       create the VMs and the cluster
  pulumi-microvm kubeconfig               write the file for kubectl
  pulumi-microvm ssh kw1                  open a shell in a VM
  pulumi-microvm logs kw1 -f              watch it boot

pulumi-microvm COMMAND --help has more examples.

Exit codes:
  0  done
  1  failed: Pulumi, the network or a host
  2  wrong arguments, or a setting is missing
  3  the preview has errors
  4  the plan differs from the reviewed plan
  5  there are findings, such as drift or an error in the site file`;

/** By command: what follows its name. */
const EXAMPLES: Readonly<Record<string, readonly string[]>> = {
  init: [
    "root@192.0.2.11 root@192.0.2.12 root@192.0.2.13",
    "--no-cluster --addresses 192.0.2.20-192.0.2.29 alice@nas",
    "-C my-site --gitops --storage local --yes hv1 hv2",
    "--add --manage-system hv4",
  ],
  "guest-key": ["web", "web db --ssh"],
  validate: ["", "--site stacks/test.yaml --no-flake"],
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
  copy: ["up pr-17 -s dev", "list -s dev", "down pr-17 -s dev", "sweep -s dev"],
  reattach: ["shop/data", "pvc-0f6c2d9e-41b7-4c55-9a3e-7d18b2c4e6a1 --yes"],
  purge: ["kw2.var kw2.osd", "--erase kw2", "kw2 --host hv2 --confirm kw2", "shop/data"],
  destroy: ["", "--erase", "--stack staging --erase --confirm staging"],
  drain: ["hv2"],
  undrain: ["hv2"],
  "authorize-keys": [""],
  backup: ["", "list", "fetch -o prod.age", "verify prod.age --identity key.txt"],
  claims: [
    "add-backups s3:https://s3.example.org/backups",
    "add-backups -n shop",
    "backup",
    "restore shop/data",
  ],
  recover: ["", "--stack prod --confirm prod", "--backup prod.age --identity key.txt"],
  restore: ["prod.age --identity key.txt"],
};

export function addHelpExamples(program: Command): void {
  program.addHelpText("after", OVERVIEW);
  for (const command of program.commands) {
    const name = command.name();
    const lines = EXAMPLES[name]?.map((rest) => `  pulumi-microvm ${name} ${rest}`.trimEnd());
    if (lines !== undefined) command.addHelpText("after", `\nExamples:\n${lines.join("\n")}`);
  }
}
