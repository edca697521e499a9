/**
 * The programs of nixpkgs' packages, as far as our scripts may use them. An evaluation names
 * packages but not their files, so a script that uses another program needs an entry here.
 */
const COREUTILS = `base64 basename cat chgrp chmod chown cksum comm cp cut date dd df dirname du
  env expr false head id install join ln ls md5sum mkdir mkfifo mknod mktemp mv nice nl nohup nproc
  od paste readlink realpath rm rmdir seq sha256sum shred sleep sort stat sync tac tail tee timeout
  touch tr true truncate uname uniq wc`;

const PROGRAMS: Readonly<Record<string, string>> = {
  age: "age",
  restic: "restic",
  coreutils: COREUTILS,
  "coreutils-full": COREUTILS,
  curl: "curl",
  diffutils: "cmp diff",
  e2fsprogs: "chattr debugfs dumpe2fs e2fsck e2label mke2fs mkfs.ext4 resize2fs tune2fs",
  findutils: "find xargs",
  gawk: "awk",
  "getconf-glibc": "getconf",
  "getent-glibc": "getent",
  gnugrep: "grep",
  gnused: "sed",
  gnutar: "tar",
  gzip: "gunzip gzip zcat",
  iproute2: "bridge ip ss tc",
  nftables: "nft",
  iptables: "iptables-save",
  iputils: "ping",
  k0s: "k0s",
  // NixOS's netcat.
  libressl: "nc",
  libvirt: "virsh",
  nix: "nix nix-env nix-store",
  "nodejs-slim": "node",
  openssh: "ssh ssh-keygen sshd",
  openssl: "openssl",
  procps: "pgrep ps sysctl",
  systemd: "bootctl busctl journalctl networkctl systemctl systemd-detect-virt systemd-run udevadm",
  "util-linux": `blkdiscard blkid blockdev fallocate findmnt flock ionice logger losetup lsblk mount
    mountpoint nsenter setpriv setsid umount unshare wipefs`,
  xfsprogs: "mkfs.xfs xfs_admin xfs_db xfs_growfs xfs_logprint xfs_repair",
  zstd: "zstd",
};

/** `name`: the name of a derivation or of its output, such as `util-linux-2.42-bin`. */
export function programsOfPackage(name: string): string[] {
  return PROGRAMS[name.replace(/-\d.*$/, "")]?.split(/\s+/) ?? [];
}
