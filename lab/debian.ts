/** The root file system of hosts and guests: Debian with the packages of a hypervisor. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { hashOf, hashOfFiles, makeOnce } from "./cache";
import { run } from "./command";
import { cacheDirectory, labSource } from "./paths";
import { step } from "./progress";

/** Its Nix, OpenSSH and systemd are of the same years as those of the supported NixOS. */
export const SUITE = "trixie";
const PACKAGES = [
  ...["systemd", "systemd-sysv", "systemd-container", "dbus", "libpam-systemd", "udev"],
  ...["openssh-server", "openssh-client", "iproute2", "iputils-ping", "netbase", "procps", "kmod"],
  ...["libvirt-daemon-system", "libvirt-clients", "qemu-system-x86", "qemu-utils", "virtiofsd"],
  ...["nix-bin", "e2fsprogs", "util-linux", "ca-certificates", "sudo"],
  // On real hosts microvm.nix's runners contain the first two, and NixOS has the third. QEMU guests
  // need the last one.
  ...["socat", "jq", "netcat-openbsd", "busybox-static"],
  // As every NixOS has it. The probe of a controller asks etcd with it.
  "curl",
  // The module microvm-networks adds it.
  "nftables",
  // Gitea runs it.
  "git",
  // For Ansible, which the bench compares with. The product does not need it.
  "python3",
];

/** Makes the kernel and the initramfs of QEMU guests from the root. */
const GUEST = join(labSource, "guest");

/** Gives the root the shell and the unit PATH of NixOS. */
const SHAPE = join(labSource, "nixos-shape.sh");

/** Each copy has its own identity. */
const FORGET_IDENTITY =
  'rm -f "$1"/etc/ssh/ssh_host_* "$1"/etc/resolv.conf "$1"/etc/hostname; : >"$1"/etc/machine-id';

/** The cached root. The first call makes it, from mmdebstrap's default archive. */
export function debianRoot(): Promise<string> {
  const hooks = [hashOfFiles(GUEST), readFileSync(SHAPE, "utf8")];
  const version = hashOf(SUITE, FORGET_IDENTITY, ...hooks, ...PACKAGES);
  const path = join(cacheDirectory, `debian-${version}`);
  return makeOnce(path, (partial) =>
    step("making the hosts' Debian root with mmdebstrap (takes 1 to 4 minutes)", () =>
      run([
        "mmdebstrap",
        ...["--quiet", "--variant=minbase", `--include=${PACKAGES.join(",")}`],
        `--customize-hook=${join(GUEST, "make-boot-files.sh")}`,
        `--customize-hook=${SHAPE}`,
        `--customize-hook=${FORGET_IDENTITY}`,
        ...[SUITE, partial],
      ]).then(() => undefined),
    ),
  );
}
