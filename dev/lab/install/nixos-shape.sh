#!/bin/sh
# A hook of mmdebstrap. It gives a Debian root what scripts meet on NixOS: bash as /bin/sh, an
# English locale, and the narrow PATH of units.
# nixos-shape.sh ROOT
set -eu
root=$1
paths=/usr/local/lib/pulumi-microvm-lab/path

# link_programs DIRECTORY PACKAGE...
link_programs() {
  directory=$root$paths/$1
  shift
  mkdir -p "$directory"
  chroot "$root" dpkg-query --listfiles "$@" | grep -E '^/usr/s?bin/[^/]+$' |
    xargs ln -sf -t "$directory"
}

ln -sfn bash "$root/usr/bin/sh"

# Units and logins get this locale, in which `sort` and `[a-z]` do not follow the order of bytes.
chroot "$root" localedef --inputfile=en_US --charmap=UTF-8 en_US.UTF-8
echo LANG=en_US.UTF-8 >"$root/etc/locale.conf"

# The PATH of a unit that sets none, such as a transient unit, in NixOS 25.11 and older.
link_programs systemd systemd
mkdir -p "$root/etc/systemd/system.conf.d"
printf '[Manager]\nDefaultEnvironment=PATH=%s\n' "$paths/systemd" \
  >"$root/etc/systemd/system.conf.d/lab.conf"

# The PATH that NixOS gives each service of its configuration. The lab's units set it.
link_programs service coreutils findutils grep sed systemd

# libvirtd looks for QEMU in its PATH, which NixOS extends for it.
# The second unit, of libvirt 12, calls dd.
for unit in libvirtd virt-secret-init-encryption; do
  mkdir -p "$root/etc/systemd/system/$unit.service.d"
  printf '[Service]\nEnvironment=PATH=/usr/sbin:/usr/bin\n' \
    >"$root/etc/systemd/system/$unit.service.d/lab.conf"
done
