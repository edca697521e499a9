# Finds whether a process or a loop device uses an image. The name of a unit or the target of a link
# is not a proof: a VM keeps the images that it was started with.

# image_users PATH: prints /proc/PID of each other process that has the image open.
image_users() {
  [ -e "$1" ] || return 0
  inode=$(stat -L -c %d:%i -- "$1")
  # -samefile cannot be used: find would open the file itself.
  find -L /proc/[0-9]*/fd -maxdepth 1 -printf '%D:%i %h\n' 2>/dev/null |
    sed -n "\|^$inode /proc/$$/fd\$|d; s|^$inode \(.*\)/fd\$|\1|p"
}

# image_is_in_use PATH: probes of this host open images too, but only for a moment.
image_is_in_use() {
  attempts=0
  while image_is_open "$1"; do
    [ "$attempts" -lt 5 ] || return 0
    sleep 0.2
    attempts=$((attempts + 1))
  done
  return 1
}

image_is_open() {
  [ -e "$1" ] || return 1
  [ -z "$(image_users "$1")" ] || return 0
  losetup -j "$1" 2>/dev/null | grep -q .
}

# vm_uses_image NAME PATH: true if a process of the VM's unit has the image open.
vm_uses_image() {
  for process in $(image_users "$2"); do
    if grep -Fqs "/microvm@$1.service" "$process/cgroup"; then return 0; fi
  done
  return 1
}
