# needs: lib tap
# Checks that only read. An operation runs them before its change, and obstacles.sh in a preview.

# require_mounted PATH: a new image would fill the file system below the mount point, and the next
# mount would hide it.
require_mounted() {
  [ -f /etc/fstab ] || return 0
  resolved=$(readlink -m -- "$1")
  while read -r device place _; do
    case $device in '#'*) continue ;; esac
    case $place in /?*) ;; *) continue ;; esac
    case $resolved in "${place%/}"/*) ;; *) continue ;; esac
    mountpoint -q -- "$place" || fail operation \
      "$1 would lie on the file system at $place, which is not mounted; nothing was changed" \
      "Mount it on the host: mount $place. Or give the volume another image."
  done </etc/fstab
}

# A start deletes the interface that has the name of the VM's tap. A tap that no program has open is
# what a crash has left. p_name
require_free_tap() {
  tap=$(module_tap)
  case $(ip -d -o link show dev "$tap" 2>/dev/null || true) in
    '') return 0 ;;
    *LOWER_UP*) ;;
    *' tun '*) return 0 ;;
  esac
  fail foreign "VM $p_name needs the interface $tap, which is in use; nothing was changed" \
    "Give this VM another name. If nobody needs the interface, run on the host: ip link delete $tap"
}

# p_vm
require_hold_condition() {
  # Fails if the unit does not exist. Then there is no condition either.
  ask systemctl cat "microvm@$p_vm.service" || true
  printf '%s\n' "$answer" | grep -Fq '/held/' || fail operation \
    "microvm@$p_vm.service has no condition that prevents a start while its images change" \
    "Import this version's nixosModules.virtualization on the host \
(node_modules/pulumi-microvm/docs/hosts.md)."
}

# A host with its own configuration may import an older module, which lacks them.
require_xfsprogs() {
  mkfs.xfs -V >/dev/null 2>&1 || fail operation "the host has no mkfs.xfs; nothing was changed" \
    "Add pkgs.xfsprogs to environment.systemPackages of the host. Or, for a volume that is new to \
the site, set fsType: ext4."
}

# Uses `image`, its `size` in bytes, and `volume_name`.
require_whole_file_system() {
  find_file_system_size
  [ "$size" -ge "$stated" ] || fail data-loss \
    "$volume_name has $size bytes, its file system $stated: the end is missing; nothing changed" \
    "Restore the whole image."
}

# find_file_system_size: sets `stated` to the size that the superblock states, or to 0 without one.
# Layouts: Documentation/filesystems/ext4/super.rst and fs/xfs/libxfs/xfs_format.h of Linux.
find_file_system_size() {
  stated=0
  # od prints one word for each 4 bytes.
  # shellcheck disable=SC2046
  set -- $(od -A n -v -t u4 --endian=big -N 16 "$image")
  # sb_magicnum, sb_blocksize, sb_dblocks
  if [ $# -eq 4 ] && [ "$1" -eq $((0x58465342)) ]; then
    stated=$(($2 * (($3 << 32) + $4)))
    return 0
  fi
  # shellcheck disable=SC2046
  set -- $(od -A n -v -t u4 --endian=little -j 1024 -N 344 "$image")
  # s_magic, s_log_block_size
  if [ $# -lt 86 ] || [ $((${15} & 65535)) -ne $((0xEF53)) ] || [ "$7" -gt 6 ]; then return 0; fi
  blocks=$2
  # Only with INCOMPAT_64BIT the superblock has s_blocks_count_hi.
  if [ $((${25} & 128)) -ne 0 ]; then blocks=$((blocks + (${85} << 32))); fi
  stated=$((blocks << (10 + $7)))
}

# p_toplevel
require_boot_loader() {
  bootctl is-installed >/dev/null 2>&1 || fail operation \
    "cannot boot $p_toplevel once: systemd-boot is not installed on this host" \
    "Set rebootPolicy: never for it, run up, and then reboot the host yourself."
  # lanzaboote always makes the newest generation the default, so no boot would be on trial.
  for image in "$(bootctl --print-esp-path)"/EFI/Linux/nixos-*.efi; do
    [ ! -e "$image" ] || fail operation \
      "cannot boot $p_toplevel once: lanzaboote manages the boot entries of this host ($image)" \
      "Set rebootPolicy: never for it, run up, and then reboot the host yourself."
  done
}

# require_stack RECORD: it is absent, or ours.
# p_stack: how the owner in each record of this stack begins
require_stack() {
  [ ! -e "$1" ] || grep -Fq -e "$p_stack" "$1" ||
    fail owned "$1 belongs to $(urn_of "$1"); nothing was changed"
}
