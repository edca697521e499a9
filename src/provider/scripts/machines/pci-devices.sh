# needs: facts
# What the host has and does with PCI devices, and with the other devices of their IOMMU groups.
# Only reads. resources/shared/pciDevices.ts decides. Prints:
#   device ADDRESS GROUP CLASS DRIVER    `-` for no group or no driver; nothing for a missing device
#   card ADDRESS INTERFACE
#   console ADDRESS                      it shows the host's console
#   use ADDRESS TEXT                     why the host needs it
#   holder GROUP VM PROCESS              a process has the group open; `-` if it is not a VM's
#   runner ADDRESS VM                    the installed runner of a VM takes it at its start
# p_asked: addresses, separated by blanks
SYS=/sys PROC=/proc DEV=/dev

# link_name PATH: the last part of the link's target, or `-`.
link_name() {
  target=$(readlink "$1") || target=-
  printf '%s\n' "${target##*/}"
}

# is_below PATH: a device in sysfs hangs on $address, also through a USB or SCSI controller.
is_below() {
  case $(readlink -f "$1")/ in
    */"$address"/*) ;;
    *) return 1 ;;
  esac
}

use() {
  fact use "$address" "$(one_line "$1")"
}

# A bridge and a bond are the `master` of a card. A VLAN and a macvlan are `upper_NAME`.
card_uses() {
  for card in "$SYS"/class/net/*; do
    is_below "$card" || continue
    name=${card##*/}
    fact card "$address" "$name"
    if [ -L "$card/master" ]; then use "$name is a port of $(link_name "$card/master")"; fi
    for upper in "$card"/upper_*; do
      if [ -L "$upper" ]; then use "$name carries ${upper##*/upper_}"; fi
    done
    ip -o address show dev "$name" scope global | while read -r _ _ _ ip _; do
      use "$name has the address $ip"
    done
  done
  if first_line "$device/sriov_numvfs" && [ "$first" != 0 ]; then
    use "it has $first virtual functions"
  fi
}

# With multipath, the disks of an NVMe controller are below a virtual subsystem that links to it.
is_own_disk() {
  if is_below "$1"; then return 0; fi
  path=$(readlink -f "$1")
  case $path in */nvme-subsys[0-9]*/*) ;; *) return 1 ;; esac
  subsystem=${path%%/nvme[0-9]*}
  for controller in "$subsystem"/nvme[0-9]*; do
    if [ -L "$controller" ] && is_below "$controller"; then return 0; fi
  done
  return 1
}

# Prints `PATH TEXT` for each device file that the host uses. A mount of ZFS names no device, and a
# mount of btrfs only one of them.
used_device_files() {
  while read -r source place _; do echo "$source is mounted at $place"; done <"$PROC/self/mounts"
  if [ -f "$PROC/swaps" ]; then
    while read -r source _; do echo "$source is swap space"; done <"$PROC/swaps"
  fi
  if [ -f /etc/fstab ]; then
    sed -E "s,^(PART)?(UUID|LABEL)=,$DEV/disk/by-\\L\\1\\2/," /etc/fstab |
      while read -r source place _; do echo "$source is in fstab for $place"; done
  fi
  printf '%s\n' "$pools" | awk '$1 == "pool:" { pool = $2 }
    $1 ~ /^\// { print $1, "is in the ZFS pool", pool }'
  printf '%s\n' "$open_files" | while read -r pid file; do
    printf '%s is open in process %s\n' "$file" "$pid"
  done
}

# The same with the names of the kernel, such as sda1.
find_used_disks() {
  pools=
  if [ -d "$SYS/module/zfs" ] && command -v zpool >/dev/null; then
    pools=$(timeout 60 zpool status -P) || fail operation \
      "zpool status did not list the disks of the pools" "Repair the pools, then run up again."
  fi
  used_disks=$(used_device_files | while read -r file text; do
    case $file in "$DEV"/*) ;; *) continue ;; esac
    if [ -L "$file" ]; then file=$(readlink -f "$file") || continue; fi
    printf '%s %s\n' "${file##*/}" "$text"
  done)
}

# LVM, md, dm-crypt and bcache are `holders` of a disk or a partition.
disk_uses() {
  for disk in "$SYS"/class/block/*; do
    is_own_disk "$disk" || continue
    name=${disk##*/}
    for holder in "$disk"/holders/*; do
      [ -L "$holder" ] || continue
      first_line "$holder/dm/name" || first=${holder##*/}
      use "$name is part of $first"
    done
    for member in "$SYS"/fs/btrfs/*/devices/"$name"; do
      if [ -L "$member" ]; then use "$name is part of a mounted btrfs"; fi
    done
    for member in "$SYS"/fs/bcachefs/*/dev-*/block; do
      if [ "$(link_name "$member")" = "$name" ]; then use "$name is part of a mounted bcachefs"; fi
    done
    printf '%s\n' "$used_disks" | while read -r used text; do
      if [ "$used" = "$name" ]; then use "$name $text"; fi
    done
  done
}

# Without a screen, the console is bound to the kernel's dummy driver.
has_screen_console() {
  for console in "$SYS"/class/vtconsole/*; do
    if ! first_line "$console/bind" || [ "$first" != 1 ]; then continue; fi
    first_line "$console/name" || continue
    case $first in *dummy*) ;; *) return 0 ;; esac
  done
  return 1
}

# The console is on the card that the firmware has started, or on the first frame buffer.
console_use() {
  case $(link_name "$device/driver") in *vfio[-_]pci) return 0 ;; esac
  has_screen_console || return 0
  if is_below "$SYS/class/graphics/fb0" || { first_line "$device/boot_vga" && [ "$first" = 1 ]; }
  then
    fact console "$address"
  fi
}

# A VMM opens the file of the group, or with iommufd that of the device.
group_holders() {
  files=" $DEV/vfio/$group "
  for own in "$device"/vfio-dev/*; do files="$files$DEV/vfio/devices/${own##*/} "; done
  printf '%s\n' "$open_files" | while read -r pid file; do
    case $files in *" $file "*) ;; *) continue ;; esac
    vm=$(sed -n 's,.*/microvm@\([a-z0-9-]*\)\.service.*,\1,p' "$PROC/$pid/cgroup" 2>/dev/null |
      head -n 1)
    fact holder "$group" "${vm:--}" "$pid"
  done
}

# The user microvm owns the links, so only runners in the store are read.
runners() {
  for link in "$MICROVMS"/*/current; do
    vm=${link%/current}
    vm=${vm##*/}
    case $vm in *[!a-z0-9-]*) continue ;; esac
    [ -f "$link/bin/pci-setup" ] || continue
    setup=$(readlink -f "$link/bin/pci-setup")
    case $setup in /nix/store/*) ;; *) continue ;; esac
    if grep -qF -e "devices/$address" "$setup"; then fact runner "$address" "$vm"; fi
  done
}

describe_device() {
  device=$SYS/bus/pci/devices/$address
  [ -d "$device" ] || return 0
  group=$(link_name "$device/iommu_group")
  first_line "$device/class" || true
  class=${first:--}
  fact device "$address" "$group" "$class" "$(link_name "$device/driver")"
  # All that is behind a bridge is below it in sysfs, but stays with the host.
  case $class in 0x0604*) return 0 ;; esac
  card_uses
  disk_uses
  console_use
  group_holders
  runners
}

# The asked devices and the other members of their groups, each once.
all_addresses() {
  for asked in $p_asked; do
    echo "$asked"
    for member in "$SYS/bus/pci/devices/$asked"/iommu_group/devices/*; do
      if [ -L "$member" ]; then echo "${member##*/}"; fi
    done
  done | sort -u
}

read_parameters
# `PID FILE` for each open device file. Processes end while find reads.
open_files=$(find "$PROC"/[0-9]*/fd -maxdepth 1 -lname "$DEV/*" ! -lname '*[!A-Za-z0-9/_.:-]*' \
  ! -lname "$DEV/null" -printf '%h %l\n' 2>/dev/null | sed -E 's,^.*/([0-9]+)/fd ,\1 ,' | sort -u)
find_used_disks
for address in $(all_addresses); do describe_device; done
finish
