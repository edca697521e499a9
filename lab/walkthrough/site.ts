/** The template with real NixOS, set up as docs/getting-started.md describes it. */
import { randomUUID } from "node:crypto";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { CommandError, attempt } from "../../support/command";
import { labSource } from "../paths";
import { NAME_SERVER } from "./hypervisor";
import type { Hypervisor } from "./hypervisor";
import { Repository, SITE_FILE } from "./repository";
import type { Stage } from "./stage";

/** Input of the template's flake -> the flake reference that replaces it. */
export type Inputs = Record<string, string>;

/** The first `up` builds the guests. */
const COMMAND_SECONDS = 3600;
const VM = ".#nixosConfigurations.hv1.config.system.build.vm";

export class NixosSite extends Repository {
  readonly keyFile = join(this.root, "operator");
  private readonly env = {
    ...process.env,
    NIX_CONFIG: [process.env["NIX_CONFIG"], "extra-experimental-features = nix-command flakes"]
      .filter((line) => line !== undefined)
      .join("\n"),
    PULUMI_HOME: join(this.root, "pulumi"),
    PULUMI_BACKEND_URL: `file://${join(this.root, "state")}`,
    PULUMI_CONFIG_PASSPHRASE: randomUUID(),
    PULUMI_SKIP_UPDATE_CHECK: "true",
  };

  /** Ends with a locked flake, and with a site that has a cluster, as in the template. */
  async make(inputs: Inputs): Promise<void> {
    await this.run(this.nixFlakeNew, this.root);
    await this.install();
    await this.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", this.keyFile]);
    this.setValues(readFileSync(`${this.keyFile}.pub`, "utf8").trim());
    const urls = { ...inputs, "pulumi-microvm": `path:${this.published}` };
    for (const [name, url] of Object.entries(urls)) {
      const text = JSON.stringify(url).replaceAll("${", "\\${");
      this.replace("flake.nix", new RegExp(`(?<= ${name}\\.url = )".*"`), text);
    }
    await this.run(["git", "init", "--quiet", "--initial-branch=main"]);
    await this.run(["git", "add", "--all"]);
    await this.run(["nix", "flake", "lock"]);
    await this.run(["git", "add", "--all"]);
  }

  /** Evaluates the members of the cluster and the hypervisor. Returns the derivation of QEMU. */
  async evaluate(): Promise<string> {
    await this.run(["node_modules/.bin/pulumi-microvm", "validate", "--site", SITE_FILE]);
    const site = ["--override-input", "site", "path:.site/.validate"];
    return this.run(["nix", "eval", "--raw", `${VM}.drvPath`, ...site]);
  }

  /** Returns the program that starts the hypervisor. */
  async build(derivation: string): Promise<string> {
    const link = join(this.root, "vm");
    await this.run(["nix", "build", "--out-link", link, `${derivation}^out`]);
    return join(link, "bin", "run-hv1-vm");
  }

  /** Creates the stack for the hypervisor, and takes the cluster out of the site. */
  async stageOn(hypervisor: Hypervisor, hostKey: string): Promise<Stage> {
    const pulumi = (...words: string[]): Promise<string> =>
      this.run(["pulumi", ...words, ...this.pulumiFlags]);
    this.edit({
      "hypervisors.hv1.address": "127.0.0.1",
      "hypervisors.hv1.ssh": { port: hypervisor.port, hostKey },
      cluster: undefined,
      gitops: undefined,
      "vms.kc1.role": undefined,
      "vms.kw1.role": undefined,
    });
    mkdirSync(join(this.root, "state"));
    await pulumi("stack", "init");
    return {
      repository: this,
      run: (command, input) => this.run(command, this.directory, input),
      pulumi,
      on: (machine, command) => hypervisor.on(machine, command),
      changePackages: () => this.replace("modules/guest.nix", /pkgs\.htop/, "pkgs.hello"),
      hypervisors: ["hv1"],
      memory: "7GiB",
      osdSize: "10GiB",
    };
  }

  /** The VMs fit into the memory and the disk of hardware.nix. */
  private setValues(key: string): void {
    const sized = (vcpu: number, memory: string, size: string): object => ({
      vcpu,
      memory,
      volumes: { var: { size, mountPoint: "/var" } },
    });
    this.edit({
      ssh: { operatorKeys: [key], identityFiles: [this.keyFile], agent: false },
      "network.nameservers": [NAME_SERVER],
      profiles: { controller: sized(2, "3GiB", "4GiB"), worker: sized(4, "6GiB", "24GiB") },
      "hypervisors.hv1.nic": "eth0",
      // QEMU starts the system. It has no boot loader that a switch could install.
      "hypervisors.hv1.system": undefined,
    });
    const hardware = readFileSync(join(labSource, "walkthrough", "hardware.nix"), "utf8");
    this.write("hypervisors/hv1-hardware.nix", hardware);
  }

  /** The error has the whole output, because Pulumi prints its errors before its summary. */
  private async run(command: string[], cwd = this.directory, input = ""): Promise<string> {
    const options = { cwd, input, env: this.env, timeoutSeconds: COMMAND_SECONDS };
    const { code, stdout, stderr } = await attempt(command, options);
    if (code === 0) return stdout;
    throw new CommandError(`${command.join(" ")}: exit code ${code}:\n${stdout}${stderr}`);
  }
}
