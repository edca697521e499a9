# needs: k0s-operation k0s-containers k0s-listed
# Stops k0s, and moves the state of an old membership to left-ID/ in the data directory. That is the
# same file system, so nothing is copied. Deletes the images of containers, because they would fill
# the disk and can be pulled again. p_reason
# p_only: the directories to move, separated by blanks. Empty: all.

# Fails if there are mounts below, because they would be moved too, or prevent the move. They belong
# to containers. This script does not end containers: the member may have been lost without a drain,
# and its pods may still work.
require_unused() {
  containers_have_ended || fail operation \
    "containers of the old membership still run, so its state in $k0s_data stays as it is" \
    "Restart the VM, then run up again."
  mount=$(mounts_below "$k0s_data" </proc/self/mountinfo | head -n 1)
  [ -z "$mount" ] || fail operation \
    "$mount is a mount, so the old state in $k0s_data stays as it is" \
    "Unmount it or restart the VM, then run up again."
}

# Keeps the state separate that an interrupted run has moved. The member may have joined again
# since, and has new state with the same names.
keep_interrupted() {
  [ -e "$begun" ] || return 0
  mv -T "$begun" "$k0s_data/left-$(date -u -r "$begun" +%Y%m%dT%H%M%S)-interrupted"
}

# Also moves our own files, except the one that forbids a start.
set_aside() {
  begun=$k0s_data/setting-aside
  keep_interrupted
  mkdir -p "$begun/pulumi-microvm"
  for entry in "$k0s_data"/* "$k0s_data"/.[!.]*; do
    if [ ! -e "$entry" ] && [ ! -L "$entry" ]; then continue; fi
    case ${entry##*/} in setting-aside | left-* | pulumi-microvm | lost+found) continue ;; esac
    case " ${p_only:-${entry##*/}} " in *" ${entry##*/} "*) ;; *) continue ;; esac
    case ${entry##*/} in
      containerd) rm -rf --one-file-system "$entry" ;;
      *) mv -T "$entry" "$begun/${entry##*/}" ;;
    esac
  done
  if [ -e "$k0s_own/cluster.json" ]; then
    mv -T "$k0s_own/cluster.json" "$begun/pulumi-microvm/cluster.json"
  fi
  write_file "$begun/pulumi-microvm/reason" 0600 "$p_reason"
  mv -T "$begun" "$k0s_data/left-$(date -u +%Y%m%dT%H%M%S)"
}

lock_in_time
require_condition
working
require_as_listed
remove_files "$K0S_MARK"
forbid_start "$p_reason"
stop_k0s_only
[ -n "$p_only" ] || require_unused
journal "setting the state of k0s aside: $p_reason"
set_aside
finish
