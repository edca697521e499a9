/** The hypervisor hv1 on real NixOS: a QEMU process, with two ports on loopback addresses. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { API_PORT } from "../../base/clusterConfig";
import { attempt, run } from "../../support/command";
import { freePorts } from "../machines/freePorts";
import { waitFor } from "../../support/progress";
import { ENDPOINT } from "./stage";

/** The addresses of the template. They exist only in QEMU's user network, which has NAT. */
const NETWORK = "net=192.0.2.0/24,host=192.0.2.1,dns=192.0.2.3,ipv6=off";
export const NAME_SERVER = "192.0.2.3";
const ADDRESSES = { hv1: "192.0.2.11", kc1: "192.0.2.21", kw1: "192.0.2.31" };

const BOOT_SECONDS = 600;
/** Longer than the waits of the steps in a guest. */
const COMMAND_SECONDS = 900;
const LOG_LINES = 200;

export class Hypervisor {
  private constructor(
    private readonly directory: string,
    readonly port: number,
    /** Ends QEMU. */
    readonly stop: () => Promise<void>,
    private readonly hasEnded: () => boolean,
  ) {}

  /** `program` starts QEMU. The disk and the log of the console are in `directory`. */
  static async start(program: string, directory: string, keyFile: string): Promise<Hypervisor> {
    const [port = 0] = await freePorts(1);
    writeFileSync(join(directory, "ssh_config"), sshConfig(directory, port, keyFile));
    const log = openSync(join(directory, "console.log"), "w");
    const QEMU_NET_OPTS = [
      NETWORK,
      `hostfwd=tcp:127.0.0.1:${port}-${ADDRESSES.hv1}:22`,
      `hostfwd=tcp:${ENDPOINT}:${API_PORT}-${ADDRESSES.kc1}:${API_PORT}`,
    ].join();
    const env = { ...process.env, QEMU_NET_OPTS, TMPDIR: directory, USE_TMPDIR: "1" };
    const qemu = spawn(program, [], { cwd: directory, env, stdio: ["ignore", log, log] });
    await once(qemu, "spawn");
    const ended = once(qemu, "exit");
    process.once("exit", () => qemu.kill("SIGKILL"));
    const stop = async (): Promise<void> => {
      qemu.kill("SIGKILL");
      await ended;
    };
    const hasEnded = (): boolean => qemu.exitCode !== null || qemu.signalCode !== null;
    return new Hypervisor(directory, port, stop, hasEnded);
  }

  /** Waits until the system has booted without a failed unit. Returns its host key. */
  async awaitBoot(): Promise<string> {
    await waitFor("SSH of hv1", BOOT_SECONDS, async () => {
      if (this.hasEnded()) throw new Error("QEMU has ended");
      const { code, stderr } = await attempt(this.ssh("hv1", "true"));
      return code === 0 ? undefined : stderr;
    });
    await this.on("hv1", "systemctl is-system-running --wait || { systemctl --failed; exit 1; }");
    return this.on("hv1", "cut -d ' ' -f 1,2 /etc/ssh/ssh_host_ed25519_key.pub");
  }

  /** Runs a shell command on hv1 or on one of its guests. */
  async on(machine: string, command: string): Promise<string> {
    return (await run(this.ssh(machine, command), { timeoutSeconds: COMMAND_SECONDS })).trimEnd();
  }

  /** The last lines of the console and of each journal that can be read, and the state of pods. */
  async logs(): Promise<string> {
    const lines = readFileSync(join(this.directory, "console.log"), "utf8").split("\n");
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

  private ssh(machine: string, command: string): string[] {
    return ["ssh", "-F", join(this.directory, "ssh_config"), machine, command];
  }
}

/** The machines make their host keys at their first boot, so the first login records them. */
function sshConfig(directory: string, port: number, keyFile: string): string {
  return `Host hv1
  HostName 127.0.0.1
  Port ${port}
Host kc1
  HostName ${ADDRESSES.kc1}
  ProxyJump hv1
Host kw1
  HostName ${ADDRESSES.kw1}
  ProxyJump hv1
Host *
  User root
  IdentityFile "${keyFile}"
  IdentitiesOnly yes
  BatchMode yes
  ConnectTimeout 20
  StrictHostKeyChecking accept-new
  UserKnownHostsFile "${join(directory, "known_hosts")}"
  LogLevel ERROR
`;
}
