/** The root file system of hosts and guests: Debian with the packages of a hypervisor. */
import { readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { hashOf, hashOfFiles, makeOnce } from "../../support/cache";
import { run } from "../../support/command";
import { cacheDirectory, labSource, newestDirectory } from "../paths";
import { step } from "../../support/progress";

/** Its Nix, OpenSSH and systemd are of the same years as those of the supported NixOS. */
export const SUITE = "trixie";
/** Its index expires after a week, and a mirror may be older. apt still checks the signature. */
const NEWEST = ['--aptopt=Acquire::Check-Valid-Until "false"', "testing"];
export const GUEST_PACKAGES: readonly string[] = [
  "systemd",
  "systemd-sysv",
  "dbus",
  "udev",
  "openssh-server",
  "iproute2",
  "netbase",
  "procps",
  "kmod",
  "e2fsprogs",
  "xfsprogs",
  "util-linux",
  "ca-certificates",
  "jq",
  // For the initramfs of QEMU guests.
  "busybox-static",
  // As every NixOS has it. The probe of a controller asks etcd with it.
  "curl",
  // For NixOS's default locale: nixos-shape.sh.
  "locales",
];
const PACKAGES = [
  ...GUEST_PACKAGES,
  "systemd-container",
  "libpam-systemd",
  "openssh-client",
  "iputils-ping",
  "nix-bin",
  "sudo",
  "libvirt-daemon-system",
  "libvirt-clients",
  "qemu-system-x86",
  "qemu-utils",
  "virtiofsd",
  // On real hosts microvm.nix's runners contain the first, and NixOS has the second.
  "socat",
  "netcat-openbsd",
  // The module microvm-networks adds it.
  "nftables",
  // Gitea runs it.
  "git",
  // For Ansible, which the bench compares with. The product does not need it.
  "python3",
];

/** Makes the kernel and the initramfs of QEMU guests from the root. */
const GUEST = join(labSource, "guest");

/** Gives the root the shell, the locale and the unit PATH of NixOS. */
const SHAPE = join(labSource, "install", "nixos-shape.sh");

/** Each copy has its own identity. */
const FORGET_IDENTITY =
  'rm -f "$1"/etc/ssh/ssh_host_* "$1"/etc/resolv.conf "$1"/etc/hostname; : >"$1"/etc/machine-id';

/** As arguments of mmdebstrap. */
export const SUITE_OF_GUESTS = newestDirectory === undefined ? [SUITE] : NEWEST;

export const debianRoot = (): Promise<string> => makeDebianRoot("hosts", PACKAGES);

/** With empty caches, the soak builds and tests beside mmdebstrap, which then takes far longer. */
const ROOT_SECONDS = 1800;

/** A cached root. The first call makes it, from mmdebstrap's default archive. */
export function makeDebianRoot(machines: string, packages: readonly string[]): Promise<string> {
  const hooks = [hashOfFiles(GUEST), readFileSync(SHAPE, "utf8")];
  const version = hashOf(...SUITE_OF_GUESTS, FORGET_IDENTITY, ...hooks, ...packages);
  const path = join(newestDirectory ?? cacheDirectory, `debian-${version}`);
  return makeOnce(path, (partial) =>
    step(`making the ${machines}' Debian root with mmdebstrap (takes 1 to 4 minutes)`, () =>
      run(
        [
          "mmdebstrap",
          "--quiet",
          "--variant=minbase",
          `--include=${packages.join(",")}`,
          // `test:newest` starts no QEMU guest.
          ...(SUITE_OF_GUESTS === NEWEST
            ? []
            : [`--customize-hook=${join(GUEST, "make-boot-files.sh")}`]),
          `--customize-hook=${SHAPE}`,
          `--customize-hook=${FORGET_IDENTITY}`,
          ...SUITE_OF_GUESTS,
          partial,
        ],
        { timeoutSeconds: ROOT_SECONDS },
      ).then(() => undefined),
    ),
  );
}

/** Unpacks a package and its dependencies into `root`, without running their scripts. */
export async function extractPackage(name: string, root: string, suite = [SUITE]): Promise<void> {
  await run(["mmdebstrap", "--quiet", "--variant=extract", `--include=${name}`, ...suite, root]);
}

/** Each runs a program of `root` with its loader and libraries, which the machine may lack. */
export function writeLaunchers(bin: string, root: string, programs: readonly string[]): void {
  for (const program of programs) {
    const text = `#!/bin/sh
export NIX_BIN_DIR="\${0%/*}"
usr=$NIX_BIN_DIR/${relative(bin, root)}/usr
exec "$usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2" --argv0 ${program} \\
  --library-path "$usr/lib/x86_64-linux-gnu:$usr/lib" "$usr/bin/${program}" "$@"
`;
    writeFileSync(join(bin, program), text, { mode: 0o755 });
  }
}
