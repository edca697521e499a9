#!/bin/bash
# Builds a guest's system from the variables of the derivation: ./etc, ./init, ./activate, ./bin.
# shellcheck disable=SC2154 # the variables are the derivation's attributes
set -eu

mkdir -p "$out/bin" "$out/etc/systemd/network" "$out/etc/systemd/system"
cp -R "$etc/." "$out/etc/"
chmod -R u+w "$out/etc"
cp "$scripts/$init" "$out/init"
cp "$scripts/activate.sh" "$out/activate"
cp "$switch" "$out/bin/switch-to-configuration"
chmod 0755 "$out/init" "$out/activate" "$out/bin/switch-to-configuration"

printf '%s\n' "$machine" >"$out/machine.json"
printf '%s\n' "$packages" >"$out/packages"
printf 'set -eu\n%s\n' "$fault" >"$out/fault"
printf '%s\n' "$volumes" >"$out/volumes"
printf '%s\n' "$shares" >"$out/shares"
# As on NixOS. The guest itself mounts by the two files above.
{
  while IFS=$'\t' read -r label fs_type mount_point; do
    [ "${mount_point:--}" != - ] || continue
    echo "/dev/disk/by-label/$label $mount_point $fs_type defaults 0 2"
  done <"$out/volumes"
  while IFS=$'\t' read -r tag mount_point; do
    [ -z "$tag" ] || echo "$tag $mount_point virtiofs defaults 0 0"
  done <"$out/shares"
} >"$out/etc/fstab"
printf '%s\n' "$hostName" >"$out/etc/hostname"
printf '127.0.0.1 localhost %s\n' "$hostName" >"$out/etc/hosts"
printf '%s\n' "$operatorKeys" >"$out/authorized_keys"
printf '%s\t%s\n' "$address" "${gateway:--}" >"$out/network"

# As in nixosModules.microvm-guest. The hypervisors keep OpenSSH's default.
printf '%s\n' 'PerSourcePenalties no' \
  'AuthorizedKeysFile %h/.ssh/authorized_keys /etc/ssh/authorized_keys.d/%u' \
  'Match User pulumi-microvm-generation' '  Banner /etc/pulumi-microvm/generation' \
  >"$out/etc/ssh/sshd_config.d/guest.conf"

for server in $nameservers; do
  printf 'nameserver %s\n' "$server"
done >"$out/etc/resolv.conf"

# The name must sort before systemd's 80-container-host0.network.
# As in NixOS, the card gets a link-local address. Announcing it shows the switch where the VM is.
{
  printf '[Match]\nName=host0\n\n[Link]\nMACAddress=%s\n\n' "$mac"
  printf '[Network]\nAddress=%s\n' "$address"
  if [ -n "$gateway" ]; then
    printf 'Gateway=%s\n' "$gateway"
  fi
} >"$out/etc/systemd/network/10-host0.network"
if [ -n "${networkUnit:-}" ]; then
  printf '%s' "$networkUnit" >"$out/etc/systemd/network/10-host0.network"
fi

# The guest uses a hypervisor's root file system. Masking its services makes SSH start sooner.
for unit in libvirtd.service libvirtd.socket libvirtd-ro.socket libvirtd-admin.socket \
  virtlockd.socket virtlockd-admin.socket virtlogd.socket virtlogd-admin.socket \
  libvirt-guests.service machines.target systemd-logind.service console-getty.service \
  getty@tty1.service systemd-udevd.service systemd-udev-trigger.service apt-daily.timer \
  apt-daily-upgrade.timer e2scrub_all.timer e2scrub_reap.service fstrim.timer \
  dpkg-db-backup.timer logrotate.timer systemd-pstore.service remote-fs.target; do
  ln -s /dev/null "$out/etc/systemd/system/$unit"
done
mkdir -p "$out/etc/systemd/system/multi-user.target.wants"

# A service that changes with the packages of the guest.
{
  printf '[Unit]\nDescription=What the guest runs: %s\n\n' "${packages//$'\n'/, }"
  printf '[Service]\nExecStart=/bin/sleep infinity\n'
} >"$out/etc/systemd/system/lab-app.service"
ln -s ../lab-app.service "$out/etc/systemd/system/multi-user.target.wants/lab-app.service"
ln -s /lib/systemd/system/systemd-networkd.service \
  "$out/etc/systemd/system/multi-user.target.wants/systemd-networkd.service"

# A member of the cluster: see k0s.nix.
if [ -n "${k0sPackage:-}" ]; then
  mkdir -p "$out/sw/bin" "$out/etc/k0s"
  ln -s "$k0sPackage/bin/k0s" "$k0sPackage/bin/age" "$out/sw/bin/"
  if [ -n "$k0sConfiguration" ]; then
    printf '%s\n' "$k0sConfiguration" >"$out/etc/k0s/k0s.yaml"
    cp "$scripts/k0s/audit.yaml" "$out/etc/k0s/audit.yaml"
  fi
  if [ -n "$k0sBackupUnit" ]; then
    printf '%s\n' "$k0sBackupUnit" >"$out/etc/systemd/system/k0s-backup.service"
  fi
  if [ -n "$retainUnit" ]; then
    printf '%s\n' "$retainUnit" >"$out/etc/systemd/system/k0s-retain.service"
    for wants in "$out"/etc/systemd/system/{k0s.service,multi-user.target}.wants; do
      mkdir -p "$wants"
      ln -s ../k0s-retain.service "$wants/k0s-retain.service"
    done
  fi
  if [ -n "${nameHolderUnit:-}" ]; then
    printf '%s\n' "$nameHolderUnit" >"$out/etc/systemd/system/k0s-name-holder.service"
    ln -s ../k0s-name-holder.service "$out/etc/systemd/system/multi-user.target.wants/"
  fi
  programs=/usr/local/lib/pulumi-microvm-lab/programs
  if [ -n "$pvcBackupUnit" ]; then
    printf '%s\n' "$pvcBackupUnit" >"$out/etc/systemd/system/pvc-backup.service"
    ln -s "$programs/node/node" "$out/sw/bin/"
  fi
  if [ -n "$k0sBackupUnit$pvcBackupUnit" ]; then
    ln -s "$programs/restic/restic" "$out/sw/bin/"
  fi
  if [[ $k0sUnit == *"/k0s worker "* || $k0sUnit == *--enable-worker* ]]; then
    units=$out/etc/systemd/system
    cp "$scripts"/k0s/k0s-{host-paths,disk-watch}.service "$units"
    mkdir -p "$units/k0s.service.wants"
    ln -s ../k0s-{host-paths,disk-watch}.service "$units/multi-user.target.wants"
    ln -s ../k0s-disk-watch.service "$units/k0s.service.wants"
  fi
  printf '%s\n' "$k0sUnit" >"$out/etc/systemd/system/k0s.service"
  ln -s ../k0s.service "$out/etc/systemd/system/multi-user.target.wants/k0s.service"
fi

# A QEMU worker has devices and a kernel of its own.
if [ -n "${workerRoot:-}" ]; then
  printf '%s\n' "$workerRoot" >"$out/worker-root"
  install -m 0755 "$scripts/init.sh" "$out/stage-2"
  rm "$out"/etc/systemd/system/systemd-{logind,udevd}.service
  ln -s "$ctrlAltDelUnit" "$out/etc/systemd/system/ctrl-alt-del.target"
fi

# The files of our modules.
if [ -n "${generated:-}" ]; then
  while read -r path file; do install -D -m 0644 "$file" "$out/etc/$path"; done <<<"$generated"
fi
