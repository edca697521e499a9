# needs: lib
# Moves the hostPaths of pods from a worker's root file system, which is in memory, to its disk.
#
# Example: a pod writes to /srv/photos. The data lies in /var/lib/host-paths/srv%2Fphotos, which is
# mounted at /srv/photos: first while the kubelet prepares the pod, and then at each boot.
#
# A container that has mounted the path before stays in memory, and is never stopped for this. The
# path then waits: it moves once no container has it, or is copied when the worker shuts down.
HOST_PATHS=/var/lib/host-paths
# Has an empty file for each path that waits.
WAITING_PATHS=$RUN/host-paths
# The same on the disk, which may be full. A path that is still there at a boot has lost its data.
UNCOPIED_PATHS=$HOST_PATHS/.uncopied
# Those paths, until the owner removes this directory.
LOST_PATHS=$HOST_PATHS/.lost

# encode_path PATH: prints it as the name of a file, which neither begins with `.` nor has a `~`.
encode_path() {
  printf '%s\n' "${1#/}" | sed 's/%/%25/g; s|/|%2F|g; s/~/%7E/g; s/^[.]/%2E/'
}

# list_paths_in DIRECTORY: decodes its names. A path comes after those below it.
list_paths_in() {
  [ -d "$1" ] || return 0
  find "$1" -mindepth 1 -maxdepth 1 ! -name '.*' ! -name '*~' -printf '/%f\n' |
    sed 's/%2E/./; s/%7E/~/g; s|%2F|/|g; s/%25/%/g' | sort -r
}

# as_in_mount_table PATH: escapes it as the kernel does.
as_in_mount_table() {
  printf '%s\n' "$1" | sed 's|//*|/|g; s/\\/\\134/g; s/ /\\040/g; s/\t/\\011/g'
}

list_mount_points() {
  cut -d ' ' -f 5 /proc/self/mountinfo
}

# is_in_memory PATH: goes by the name, because a look at a dead NFS server would hang. A mount that
# has failed counts too: ours in its place would keep systemd from trying again.
is_in_memory() {
  case $(stat --file-system --format=%T /) in tmpfs | ramfs | overlayfs) ;; *) return 1 ;; esac
  escaped=$(as_in_mount_table "$1")
  {
    list_mount_points
    sed -nE 's|^[^#[:space:]]+\s+(/\S*).*|\1|p' /etc/fstab 2>/dev/null
  } | while IFS= read -r place; do
    case $escaped/ in "$place"/*) exit 1 ;; esac
  done
}

# Prints what containers and the kubelet have mounted of the root file system, except all of it.
list_mounted_sources() {
  device=$(sed -nE 's|^\S+ \S+ (\S+) \S+ / .*|\1|p' /proc/self/mountinfo | tail -n 1)
  # One process for each namespace.
  stat --dereference --format='%i %n' /proc/[0-9]*/ns/mnt 2>/dev/null | sort -un |
    sed 's|.* ||; s|ns/mnt$|mountinfo|' | xargs grep -sHE "^\S+ \S+ $device /\S" |
    while read -r file _ _ source place _; do
      # The sandbox of a service of the worker has the same root as this script.
      # shellcheck disable=SC3013 # dash and bash have it
      if [ "${file%/*}/root" -ef / ]; then
        case $place in */kubelet/* | /run/k0s/*) ;; *) continue ;; esac
      fi
      printf '%s\n' "$source"
    done
}

# is_unused PATH: no container has the path in memory, a part of it, or a directory above it.
is_unused() {
  escaped=$(as_in_mount_table "$1")
  list_mounted_sources | while IFS= read -r source; do
    case $escaped/ in "$source"/*) exit 1 ;; esac
    case $source in "$escaped"/*) exit 1 ;; esac
  done
}

# flush PATH: a new path must be quick, so it does not wait for the writes of other apps.
flush() {
  if [ -n "$(find "$1" -maxdepth 0 -empty)" ]; then sync "$1"; else sync --file-system "$1"; fi
}

# copy_to_disk PATH: the copy is complete or absent. An earlier one stays, as NAME.~1~.
copy_to_disk() {
  partial=$HOST_PATHS/.partial
  rm -rf "$partial"
  cp --archive --one-file-system "$1" "$partial" &&
    flush "$partial" &&
    mv --backup=numbered -T "$partial" "$HOST_PATHS/$(encode_path "$1")" &&
    sync "$HOST_PATHS" "${HOST_PATHS%/*}" && return
  rm -rf "$partial"
  return 1
}

# create_path PATH KIND: with the modes that the kubelet gives. KIND: file or directory.
create_path() (
  umask 022
  [ ! -e "$1" ] || return 0
  if [ "$2" = file ]; then mkdir -p "${1%/*}/" && touch "$1"; else mkdir -p "$1"; fi
)

# mount_copy PATH: fails if a container has got the path in memory meanwhile.
mount_copy() (
  top=$(as_in_mount_table "$1")
  below=$(list_mount_points | while IFS= read -r place; do
    case $place in "$top"/*) printf '%b\n' "${place#"$top"/}" ;; esac
  done | sort -u)
  # Only this working directory still leads to the mounts that the copy covers.
  [ -z "$below" ] || cd "$1" || return 1
  mount --bind "$HOST_PATHS/$(encode_path "$1")" "$1" || return 1
  if ! is_unused "$1"; then
    umount "$1"
    return 1
  fi
  [ -z "$below" ] || printf '%s\n' "$below" | while IFS= read -r place; do
    create_path "$1/$place" "$(kind_of "./$place")"
    mount --no-canonicalize --bind "./$place" "$1/$place"
  done
)

kind_of() {
  if [ -f "$1" ]; then echo file; else echo directory; fi
}

# locked COMMAND...: runs it while nothing else moves a path.
locked() (
  mkdir -p "$HOST_PATHS" "$WAITING_PATHS" && exec 9<"$WAITING_PATHS" && flock 9 && "$@"
)

note_as_copied() {
  mark=$UNCOPIED_PATHS/$(encode_path "$1")
  [ ! -e "$mark" ] || { rm "$mark" && sync "$UNCOPIED_PATHS"; }
}

# Whether the paths that wait are larger than the room on the disk.
lacks_room() {
  needed=$(list_paths_in "$WAITING_PATHS" | xargs -r -d '\n' du -csxk 2>/dev/null | tail -n 1)
  [ -n "$needed" ] || return 1
  is_in_memory "$HOST_PATHS" ||
    [ "${needed%%[!0-9]*}" -gt "$(df -k --output=avail "$HOST_PATHS" | tail -n 1 | tr -d ' ')" ]
}

# move_to_disk PATH: leaves it waiting if that is impossible now. Ignores sockets and devices.
move_to_disk() {
  entry=$(encode_path "$1")
  if is_in_memory "$1" && { [ -d "$1" ] || [ -f "$1" ]; }; then
    touch "$WAITING_PATHS/$entry"
    if is_in_memory "$HOST_PATHS" || ! { is_unused "$1" && copy_to_disk "$1" && mount_copy "$1"; }
    then
      [ ! -e "$UNCOPIED_PATHS/$entry" ] || return 0
      mkdir -p "$UNCOPIED_PATHS" && touch "$UNCOPIED_PATHS/$entry" && sync "$UNCOPIED_PATHS"
      return 0
    fi
    printf '%s is on the disk now\n' "$1"
  fi
  rm -f "$WAITING_PATHS/$entry"
  note_as_copied "$1"
}
