# needs: host-paths
# ExecStart and ExecStop of k0s-host-paths.service, which starts before k0s, and stops after it.
# It goes on after a failure, because the other paths have other apps.

# mount_again PATH: a volume or a share that the worker has got there since then comes first.
mount_again() {
  is_in_memory "$1" || return 0
  create_path "$1" "$(kind_of "$HOST_PATHS/$(encode_path "$1")")" && mount_copy "$1"
}

copy_if_in_memory() {
  if is_in_memory "$1"; then copy_to_disk "$1" && note_as_copied "$1"; fi
}

# note_as_lost PATH: one that still waits shows that only this unit has restarted.
note_as_lost() {
  entry=$(encode_path "$1")
  [ -e "$WAITING_PATHS/$entry" ] ||
    { mkdir -p "$LOST_PATHS" && mv "$UNCOPIED_PATHS/$entry" "$LOST_PATHS"; }
}

# for_each_path DIRECTORY FUNCTION
for_each_path() {
  list_paths_in "$1" | while IFS= read -r path; do
    locked "$2" "$path" </dev/null || printf '%s is not on the disk\n' "$path" >&2
  done
}

case $1 in
  start)
    for_each_path "$UNCOPIED_PATHS" note_as_lost
    for_each_path "$HOST_PATHS" mount_again
    ;;
  stop) for_each_path "$WAITING_PATHS" copy_if_in_memory ;;
esac
