# needs: begin generation
# Shared by volume-apply.sh and volume-remove.sh: a volume's record, its phase, and its path in the
# trash. The phases:
#   ready               the volume is complete
#   creating, growing   not complete yet
#   retained            removed from the stack; the image stays
#   trashing, deleting  a removal runs or was interrupted
# p_key p_image
# file: the name of the image
# p_record: the record without its end, `{...,"phase":"`
record=$STATE/volumes/$p_key.json
# For messages.
volume_name="volume $p_key ($p_image)"

# put_record PHASE [BYTES]: BYTES is the size of the image when it was last complete; 0 while it is
# empty. Without BYTES the recorded size stays. Records of older versions have no size.
put_record() {
  whole=${2:-$(recorded_bytes)}
  write_file "$record" 0644 "$p_record$1\"${whole:+,\"bytes\":$whole}}"
}

# Tells an installed VM its generation. Its volumes get that in parallel.
republish_generation() {
  if [ ! -e "$STATE/vms/$p_vm.json" ] || [ "$(recorded_generation "$p_vm")" = 0 ]; then return 0; fi
  lock 9 "generation.$p_vm"
  publish_generation "$p_vm"
}

recorded_bytes() {
  recorded_bytes_in "$record"
}

recorded_bytes_in() {
  sed -n 's/.*"phase":"[a-z]*","bytes":\([0-9]\{1,15\}\)}$/\1/p' "$1" 2>/dev/null || true
}

phase() {
  sed -n 's/.*"phase":"\([a-z]*\)".*/\1/p' "$record" 2>/dev/null || true
}

# image_exists PATH: also true for a link whose target does not exist.
image_exists() {
  [ -e "$1" ] || [ -L "$1" ]
}

# sharing_records: prints the paths of the records of other volumes that name the same image.
sharing_records() {
  set -- "$STATE"/volumes/*.json
  [ -e "$1" ] || return 0
  grep -Fl "\"image\":\"$p_image\"" -- "$@" | grep -Fvx "$record" || true
}

# find_trash: sets `trash` to the path of the volume in the trash without its end, and creates the
# trash. The path contains the time of the record, so that a removal that continues after an
# interruption uses the same path.
find_trash() {
  trash=$STATE/trash/$p_key-$(date -d "@$(stat -c %Y "$record")" +%Y%m%dT%H%M%S)
  mkdir -p "$STATE/trash"
}

# trashed_image: prints where the image goes, in its own directory. It is only ever renamed. A copy
# would take hours, could fill the other file system, and could be lost in a power failure. So an
# image on another file system than the trash stays in its directory.
trashed_image() {
  if [ "$(mount_of .)" = "$(mount_of "$STATE/trash")" ]; then
    printf '%s\n' "$trash.img"
  else
    printf '%s\n' "./$file.trash-${trash##*-}"
  fi
}

# Writes the names in the current directory (the image's directory) to disk. The record may be on
# another disk. Without this, a power failure could leave a newer record than the name of the image.
sync_names() {
  sync .
}

# mount_of DIRECTORY: files can be renamed only within one mount, and on btrfs within one subvolume,
# which has a device number of its own.
mount_of() {
  stat -c %d "$1"
  sed -n 's/^mnt_id:[[:space:]]*//p' /proc/self/fdinfo/0 <"$1"
}
