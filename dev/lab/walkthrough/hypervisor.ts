/** The hypervisor hv1 on real NixOS, and its VMs, as a user reaches them with `ssh`. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { attempt, run } from "../../support/command";
import { waitFor } from "../../support/progress";
import { freePorts } from "../machines/freePorts";
import { labSource } from "../paths";
import { ADDRESSES } from "./qemu";
import type { Qemu } from "./qemu";
import { BOOT_ID } from "./stage";

/** Enough for an emulated processor. */
const BOOT_SECONDS = 2400;
const COMMAND_SECONDS = 3600;
const EMULATED_PAUSE_MS = 10_000;
const LOG_LINES = 100;

export class Hypervisor {
  readonly sshConfig: string;
  readonly keyFile: string;

  constructor(
    private readonly directory: string,
    readonly qemu: Qemu,
  ) {
    this.sshConfig = join(directory, "ssh_config");
    this.keyFile = join(directory, "operator");
  }

  /** Installs NixOS, and boots it through its boot loader. */
  async install(): Promise<void> {
    const [port = 0] = await freePorts(1);
    writeFileSync(this.sshConfig, sshConfig(this.directory, port, this.keyFile));
    await this.qemu.makeDisks();
    await this.qemu.startToInstall(port);
    await this.awaitLogin("hv1");
    await this.on("hv1", readFileSync(join(labSource, "walkthrough", "install.sh"), "utf8"));
    await attempt(this.ssh("hv1", "systemctl poweroff"));
    await this.qemu.awaitEnd();
    await this.qemu.start(port);
    await this.awaitBoot("hv1");
  }

  /** Waits for a login. `previousBoot`: the ID of a boot that must have ended. */
  awaitLogin(machine: string, previousBoot = ""): Promise<void> {
    return waitFor(`a login on ${machine}`, BOOT_SECONDS, async () => {
      if (!this.qemu.isRunning) throw new Error("QEMU has ended");
      const { code, stdout, stderr } = await attempt(this.ssh(machine, BOOT_ID));
      if (code === 0 && stdout.trim() !== previousBoot) return undefined;
      // Each attempt takes processor time from the boot.
      if (this.qemu.isEmulated) await setTimeout(EMULATED_PAUSE_MS);
      return code === 0 ? "it has not restarted" : stderr;
    });
  }

  /** The same, and until the system has started without a failed unit. */
  async awaitBoot(machine: string, previousBoot = ""): Promise<void> {
    await this.awaitLogin(machine, previousBoot);
    const isHealthy = "systemctl is-system-running --wait || { systemctl --failed >&2; exit 1; }";
    await this.on(machine, isHealthy);
  }

  /** Runs a shell command on hv1 or on one of its VMs. */
  async on(machine: string, command: string): Promise<string> {
    return (await run(this.ssh(machine, command), { timeoutSeconds: COMMAND_SECONDS })).trimEnd();
  }

  /** The last lines of the console and of each journal that can be read, and the state of pods. */
  async logs(): Promise<string> {
    const lines = readFileSync(this.qemu.consoleLog, "utf8").split("\n");
    const read = async (machine: string, command: string): Promise<string> => {
      const { stdout, stderr } = await attempt(this.ssh(machine, command), { timeoutSeconds: 60 });
      return `--- ${machine}: ${command}\n${stdout}${stderr}`;
    };
    const parts = await Promise.all([
      ...Object.keys(ADDRESSES).map((one) => read(one, `journalctl --boot --lines=${LOG_LINES}`)),
      read("kc1", "k0s kubectl get pods,pvc -A; k0s kubectl events -A --types=Warning"),
    ]);
    return ["--- console of hv1", ...lines.slice(-LOG_LINES), ...parts].join("\n");
  }

  ssh(machine: string, command: string): string[] {
    return ["ssh", "-F", this.sshConfig, machine, command];
  }
}

/** The first login records the host key of hv1. The provider checks those of the VMs. */
function sshConfig(directory: string, port: number, keyFile: string): string {
  return `Host hv1
  HostName 127.0.0.1
  Port ${port}
Host kc1
  HostName ${ADDRESSES.kc1}
Host kw1
  HostName ${ADDRESSES.kw1}
Host kc1 kw1
  ProxyJump hv1
  StrictHostKeyChecking no
  UserKnownHostsFile /dev/null
Host *
  User root
  IdentityFile "${keyFile}"
  IdentitiesOnly yes
  BatchMode yes
  ConnectTimeout 60
  ServerAliveInterval 30
  StrictHostKeyChecking accept-new
  UserKnownHostsFile "${join(directory, "known_hosts")}"
  LogLevel ERROR
`;
}
