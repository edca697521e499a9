# needs: lib enter image-use
# Mounts the image of a stopped VM with its last writes, and never writes to it.
#
# After a power cut, the last writes are only in the journal of the file system. A mount must apply
# them, so it gets a copy of the image. That copy has no name, and the mount is detached at once.
# So the kernel frees both when the script ends, in whatever way.
# p_image

# No link of the guest is followed, and none of its programs or devices works.
MOUNT_OPTIONS=loop,nosuid,nodev,noexec,nosymfollow
# The room that a copy leaves to the VMs of the host, whose images are sparse.
RESERVED_KIB=1048576

# mount_here FILE ro|rw: makes the file system the current directory. Sets `printed` to an error.
mount_here() {
  options=$2,$MOUNT_OPTIONS
  [ "$type" != xfs ] || options=$options,nouuid
  place=$(mktemp -d)
  if ! printed=$(mount --no-canonicalize -t "$type" -o "$options" "$1" "$place" 2>&1); then
    rmdir "$place"
    return 1
  fi
  cd "$place" && umount --lazy "$place" && rmdir "$place" && return
  fail operation "cannot detach the mount $place"
}

# open_copy: opens an empty file without a name as descriptor 9. It is beside the image, because a
# clone cannot leave its file system.
open_copy() {
  cd "${p_image%/*}"
  private=$(mktemp -d .rescue-XXXXXX)
  enter "$private"
  require_own_directory
  exec 9<>./copy
  rm ./copy
  cd -P ..
  rmdir "./$private"
}

fill_copy() {
  cp --reflink=always -- "$p_image" /proc/self/fd/9 2>/dev/null && return
  needed=$(($(du -kD -- "$p_image" | cut -f 1) + RESERVED_KIB))
  free=$(df -k --output=avail . | tail -n 1)
  [ "$free" -ge "$needed" ] || fail operation \
    "$p_image was not shut down cleanly, and its disk has no room for a temporary copy" \
    "Free $(((needed - free) / 1024 + 1)) MiB on that disk, and repeat the command."
  status "copying $p_image, to apply its journal"
  printed=$(cp --sparse=always -- "$p_image" /proc/self/fd/9 2>&1) ||
    fail operation "cannot copy $p_image: $printed"
}

# The next mount tells whether it has worked. xfs_repair discards the journal.
repair_copy() {
  case $type in
    xfs) xfs_repair -fL /proc/self/fd/9 ;;
    *) e2fsck -fy /proc/self/fd/9 ;;
  esac >/dev/null 2>&1 || true
}

# enter_image: makes the root of the image the current directory. Sets `is_repaired`.
enter_image() {
  is_repaired=no
  if image_is_in_use "$p_image"; then
    fail operation "$p_image is in use" "Stop its VM, or unmount it. Then repeat the command."
  fi
  # A read-only loop device refuses a file system whose journal has entries.
  if mount_here "$p_image" ro; then return 0; fi
  open_copy
  fill_copy
  if mount_here /proc/self/fd/9 rw; then return 0; fi
  is_repaired=yes
  repair_copy
  mount_here /proc/self/fd/9 rw || fail operation "cannot mount a copy of $p_image: $printed"
}

# has_file_system: false for a raw device, such as one of Ceph. Sets `type`.
has_file_system() {
  [ -f "$p_image" ] || fail operation "$p_image is missing" \
    "Check whether its disk is mounted. Then repeat the command."
  type=$(blkid -p -o value -s TYPE -- "$p_image") || true
  case $type in
    ext[234] | xfs) ;;
    *) return 1 ;;
  esac
}
