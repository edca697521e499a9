/** The machine of hv1: a QEMU process that outlives the test, with its disks in one directory. */
import { accessSync, constants, existsSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { API_PORT } from "../../../src/contract/names";
import { run } from "../../support/command";
import { waitFor } from "../../support/progress";
import { ENDPOINT } from "./stage";

/** The addresses exist only in QEMU's user network, which has DHCP and NAT. */
export const LAN = "198.18.200";
/** QEMU connects this address to the loopback of this machine. */
export const GATEWAY = `${LAN}.1`;
export const ADDRESSES = { hv1: `${LAN}.11`, kc1: `${LAN}.21`, kw1: `${LAN}.31` };

export const QEMU = "qemu-system-x86_64";
const MEMORY_MIB = 12288;
const DISK_SIZES = { "root.qcow2": "60G", "boot.qcow2": "1G" };
const END_SECONDS = 900;

/** Whether hv1 can have a real KVM. Otherwise QEMU emulates a processor with AMD-V. */
export function hasNestedKvm(): boolean {
  try {
    accessSync("/dev/kvm", constants.R_OK | constants.W_OK);
  } catch {
    return false;
  }
  return ["kvm_intel", "kvm_amd"]
    .map((name) => `/sys/module/${name}/parameters/nested`)
    .some((file) => existsSync(file) && /^[Y1]/.test(readFileSync(file, "utf8")));
}

const WITH_KVM = ["-accel", "kvm", "-cpu", "host", "-smp", "4"];
/** Features that programs prefer, and that QEMU emulates more slowly than their fallbacks. */
const SLOW_FEATURES = ["la57", "erms", "fsrm", "avx", "avx2", "smap", "pku", "pks"];
/** With XSAVE, random programs of a VM crash. */
const EMULATED_CPU = ["max", ...[...SLOW_FEATURES, "xsave"].map((name) => `${name}=off`)].join();
/** Without room for a second processor, the emulation drops the barriers that virtio needs. */
const ONE_PROCESSOR = "1,maxcpus=2";
const EMULATED = ["-accel", "tcg,tb-size=2048", "-cpu", EMULATED_CPU, "-smp", ONE_PROCESSOR];

export class Qemu {
  readonly consoleLog: string;
  /** A link to what installer.nix builds. */
  readonly installer: string;
  private readonly pidFile: string;

  constructor(
    private readonly directory: string,
    readonly isEmulated: boolean,
  ) {
    this.consoleLog = join(directory, "console.log");
    this.installer = join(directory, "installer");
    this.pidFile = join(directory, "qemu.pid");
  }

  get isRunning(): boolean {
    return this.pid !== undefined;
  }

  /** A killed QEMU leaves its file, and another process can get its number. */
  private get pid(): number | undefined {
    try {
      const pid = Number(readFileSync(this.pidFile, "utf8"));
      return readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(this.pidFile) ? pid : undefined;
    } catch {
      return undefined;
    }
  }

  async makeDisks(): Promise<void> {
    for (const [name, size] of Object.entries(DISK_SIZES)) {
      const base = name === "root.qcow2" ? ["-F", "raw", "-b", join(this.installer, "root")] : [];
      await run(["qemu-img", "create", "-f", "qcow2", ...base, join(this.directory, name), size]);
    }
    const variables = join(this.installer, "firmware", "OVMF_VARS.fd");
    await run(["install", "-m", "644", variables, join(this.directory, "variables.fd")]);
  }

  /** Boots the installed system's kernel, because the disk has no boot loader yet. */
  startToInstall(sshPort: number): Promise<void> {
    const system = (file: string): string => join(this.installer, "system", file);
    const parameters = readFileSync(system("kernel-params"), "utf8");
    const init = `init=${realpathSync(system("."))}/init`;
    const kernel = ["-kernel", system("kernel"), "-initrd", system("initrd")];
    return this.start(sshPort, [...kernel, "-append", `${init} ${parameters}`]);
  }

  async start(sshPort: number, more: readonly string[] = []): Promise<void> {
    const network = [
      `user,net=${LAN}.0/24,host=${GATEWAY},dns=${LAN}.3,dhcpstart=${ADDRESSES.hv1},ipv6=off`,
      `hostfwd=tcp:127.0.0.1:${sshPort}-${ADDRESSES.hv1}:22`,
      `hostfwd=tcp:${ENDPOINT}:${API_PORT}-${ADDRESSES.kc1}:${API_PORT}`,
      "model=virtio-net-pci",
    ];
    const drives = [
      "if=pflash,format=raw,readonly=on,file=installer/firmware/OVMF_CODE.fd",
      "if=pflash,format=raw,file=variables.fd",
      ...Object.keys(DISK_SIZES).map((name) => `if=virtio,cache=unsafe,file=${name}`),
    ];
    const machine = [
      "-machine",
      "q35",
      "-m",
      String(MEMORY_MIB),
      "-nodefaults",
      "-display",
      "none",
    ];
    const devices = ["-nic", network.join(), "-device", "virtio-rng-pci"];
    const log = ["-chardev", "file,id=log,append=on,path=console.log", "-serial", "chardev:log"];
    const daemon = ["-daemonize", "-pidfile", this.pidFile];
    const command = [
      QEMU,
      ...machine,
      ...(this.isEmulated ? EMULATED : WITH_KVM),
      ...drives.flatMap((drive) => ["-drive", drive]),
      ...devices,
      ...log,
      ...daemon,
      ...more,
    ];
    await run(command, { cwd: this.directory });
  }

  awaitEnd(): Promise<void> {
    return waitFor("the end of QEMU", END_SECONDS, () =>
      Promise.resolve(this.isRunning ? "it still runs" : undefined),
    );
  }

  /** Cuts the power. */
  kill(): void {
    const { pid } = this;
    if (pid !== undefined) process.kill(pid);
  }
}
