/** A repository for real NixOS, which `init` of the packed package writes. */
import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { CommandError, attempt } from "../../support/command";
import { labSource } from "../paths";
import { BACKUP_KEYS } from "../standIns/objectStore";
import type { BackupStage } from "./backups";
import { Bucket } from "./bucket";
import type { Hypervisor } from "./hypervisor";
import { ADDRESSES, LAN } from "./qemu";
import { GIT_IDENTITY, Repository, installPackage } from "./repository";

/** Input of the template's flake -> the flake reference that replaces it. */
export type Inputs = Record<string, string>;

/** The first `up` builds the guests. */
const COMMAND_SECONDS = 3 * 3600;

/**
 * The VM takes its processor for one of 6 GHz, so its clock runs slowly. It then spends less time
 * on timer interrupts, and its own time limits become longer. The members of a cluster cannot have
 * it, because their clocks would drift apart.
 */
const SLOW_CLOCK = 'boot.kernelParams = [ "no-kvmclock" "tsc_early_khz=6000000" ];';

export class NixosSite extends Repository {
  /** What the commands have printed. */
  readonly log = join(this.root, "commands.log");
  /** Becomes /etc/nixos of hv1. */
  readonly hostFiles = join(this.root, "host");
  private readonly bucket = new Bucket(join(this.root, "bucket"));
  /** As the cache of npx. */
  private readonly tools = join(this.root, "tools");
  private readonly flake = join(this.tools, "node_modules/pulumi-microvm/templates/site/flake.nix");

  constructor(
    root: string,
    readonly hypervisor: Hypervisor,
    private readonly hasCluster: boolean,
  ) {
    super(root);
  }

  /** Installs the packed package, and makes the user's key and the files of hv1. */
  async prepare(inputs: Inputs): Promise<void> {
    for (const directory of [this.tools, join(this.root, "state")]) mkdirSync(directory);
    await installPackage(this.tools);
    let flake = readFileSync(this.flake, "utf8");
    for (const [name, url] of Object.entries(inputs)) {
      const text = JSON.stringify(url).replaceAll("${", "\\${");
      flake = flake.replace(new RegExp(`(?<= ${name}\\.url = )".*"`), () => text);
    }
    writeFileSync(this.flake, flake);
    const { keyFile, qemu } = this.hypervisor;
    await this.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", keyFile], this.root);
    cpSync(join(labSource, "walkthrough", "host"), this.hostFiles, { recursive: true });
    if (!qemu.isEmulated) writeFileSync(join(this.hostFiles, "slow.nix"), "{ }\n");
  }

  /** Evaluates installer.nix. Returns its derivation. */
  async evaluateInstaller(): Promise<string> {
    const values = {
      nixpkgs: / nixpkgs\.url = "(.*)"/.exec(readFileSync(this.flake, "utf8"))?.[1] ?? "",
      host: this.hostFiles,
      key: readFileSync(`${this.hypervisor.keyFile}.pub`, "utf8").trim(),
    };
    const words = Object.entries(values).flatMap(([name, value]) => ["--argstr", name, value]);
    const file = join(labSource, "walkthrough", "installer.nix");
    return (await this.run(["nix-instantiate", file, ...words], this.root)).trim();
  }

  /** Runs `init` for hv1 in an empty directory. Returns what it prints. */
  init(directory: string, ...options: string[]): Promise<string> {
    mkdirSync(directory);
    const program = join(this.tools, "node_modules/.bin/pulumi-microvm");
    const key = ["--operator-key", `${this.hypervisor.keyFile}.pub`];
    const addresses = ["--addresses", `${ADDRESSES.kc1}-${LAN}.99`];
    return this.run([program, "init", "--yes", ...key, ...addresses, ...options, "hv1"], directory);
  }

  /** A command of the package that `init` has installed. */
  cli(...words: string[]): Promise<string> {
    return this.run(["npx", "pulumi-microvm", ...words]);
  }

  /** Sets the modules that all VMs have beside the settings for emulation. */
  setGuestModule(lines: string): void {
    cpSync(join(this.hostFiles, "slow.nix"), join(this.directory, "modules", "slow.nix"));
    const clock = this.hypervisor.qemu.isEmulated && !this.hasCluster ? SLOW_CLOCK : "";
    this.write("modules/guest.nix", moduleOf("./slow.nix", `${clock}\n  ${lines}`));
  }

  get stage(): BackupStage {
    return {
      repository: this,
      run: (command, input) => this.run(command, this.directory, input),
      pulumi: (...words) => this.run(["pulumi", ...words, ...this.pulumiFlags]),
      up: () => this.cli("up", "--yes"),
      cli: (...words) => this.cli(...words),
      serveBucket: () => this.bucket.serve(),
      on: (machine, command) => this.hypervisor.on(machine, command),
      changePackages: () => this.setGuestModule("environment.systemPackages = [ pkgs.hello ];"),
      hypervisors: ["hv1"],
      neighbours: [],
      memory: "7GiB",
      osdSize: "10GiB",
    };
  }

  /** Returns the standard output. The error has the whole output. */
  async run(command: string[], cwd = this.directory, input = ""): Promise<string> {
    const record = (text: string): void => appendFileSync(this.log, text);
    record(`\n$ ${command.join(" ")}\n`);
    const limit = { timeoutSeconds: COMMAND_SECONDS };
    const options = { cwd, input, env: this.environment, onStderr: record, ...limit };
    const { code, stdout, stderr } = await attempt(command, options);
    record(stdout);
    if (code === 0) return stdout;
    throw new CommandError(`${command.join(" ")}: exit code ${code}:\n${stdout}${stderr}`);
  }

  /** Keeps the state, the keys and the identity of the test apart from those of the user. */
  private get environment(): NodeJS.ProcessEnv {
    const own = Object.entries(process.env).filter(([name]) => !/^npm_/i.test(name));
    const features = "extra-experimental-features = nix-command flakes";
    return {
      ...Object.fromEntries(own),
      NIX_CONFIG: `${process.env["NIX_CONFIG"] ?? ""}\n${features}`,
      PULUMI_BACKEND_URL: `file://${join(this.root, "state")}`,
      PULUMI_CONFIG_PASSPHRASE: "passphrase-of-the-walkthrough",
      PULUMI_SKIP_UPDATE_CHECK: "true",
      PULUMI_MICROVM_SSH_CONFIG: this.hypervisor.sshConfig,
      PATH: [this.bucket.programs, process.env["PATH"]].join(delimiter),
      ...BACKUP_KEYS,
      ...GIT_IDENTITY,
    };
  }
}

/** A NixOS module that imports `files`, and has the settings in `lines`. */
export const moduleOf = (files: string, lines: string): string =>
  `{ lib, pkgs, ... }:\n{\n  imports = [ ${files} ];\n  ${lines}\n}\n`;
