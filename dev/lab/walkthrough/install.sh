#!/bin/sh
# Completes the installation of hv1 during its first boot, as nixos-install would.
set -eu

resize2fs /dev/disk/by-label/nixos
nix-store --load-db </nix-path-registration
rm /nix-path-registration
nix-env --profile /nix/var/nix/profiles/system --set "$(readlink /run/current-system)"

echo 'type=uefi' | sfdisk --quiet --label gpt /dev/vdb
mkfs.vfat -F 32 -n boot /dev/vdb1
mount -o umask=0077 /dev/vdb1 /boot
NIXOS_INSTALL_BOOTLOADER=1 /run/current-system/bin/switch-to-configuration boot
