# needs: begin stack-objects guards image-use
# Erases what a stack has left on this host, after its VMs were removed. Each record goes after its
# object, and the tenancy goes last, so that an interrupted run continues.
# p_claim: the name of the stack's shared tenancy
# p_released: yes if a destroy has released this host, and no longer has the lock of the stack

# Prints the directories of the stack's other operations.
operations() {
  {
    own "$RUN"/operations/*/owner "$RUN"/operations/*/parameters
    for cluster in $p_clusters; do
      has_own_backups "$cluster" || continue
      grep -lsFx "cluster=$cluster" "$RUN"/operations/*/parameters || true
    done
  } | sed "s|/[a-z]*\$||; \|/$p_operation\$|d" | sort -u
}

# An operation survives its provider, and would create its object after this one has ended.
await_operations() {
  for other in $(operations); do
    if [ ! -e "$other/running" ] || flock -ns "$other/running" true; then continue; fi
    if grep -qsx "doing=$p_doing" "$other/parameters"; then continue; fi
    waiting
    status "waiting for an earlier operation of this stack"
    flock -s -w "$p_wait_seconds" "$other/running" true || fail deadline \
      "timed out after $p_wait_seconds s waiting for an earlier operation of this stack" \
      "Check what it does on the host: {operations-log}"
  done
}

require_copy() {
  # Another run has erased it, so its names may be in use again.
  [ -n "$(own "$STATE"/*/*.json)" ] || { p_vms='' p_clusters=''; return 0; }
  grep -Fqs '"copy":{' "$STATE/hosts/$p_claim.json" ||
    fail foreign "the stack's tenancy is not that of a temporary cluster; nothing was erased"
  [ -z "$(own "$STATE"/vms/*.json)" ] ||
    fail stale "a VM of the stack was created meanwhile; nothing was erased" "Try again."
}

# Keeps a new `up` away from the data. It claims the host before it uses anything here, so either
# this fails, or the `up` waits until the erasure has ended.
require_released() {
  lock 9 claims
  [ -z "$(own "$STATE"/hosts/*.json)" ] || fail unconfirmed \
    "the host is in use by this stack again; nothing was erased there" \
    "Wait until the other run has ended, and repeat this command."
}

erase_image() {
  (require_mounted "$1") >/dev/null || fail operation \
    "$1 cannot be erased: its file system is not mounted" "Mount it, and try again."
  [ -e "$1" ] || return 0
  if image_is_in_use "$1"; then
    fail operation "$1 cannot be erased while a program uses it" \
      "End the program, or unmount the image. Then try again."
  fi
  enter_image_directory "$1"
  case $1 in *.pulumi-microvm-new) rm -rf "./${1##*/}" ;; *) rm -f "./${1##*/}" ;; esac
  sync .
  case $1 in
    "$MICROVMS"/*/*/*)
      place=${1%/*}
      cd -P ..
      rmdir "./${place##*/}" 2>/dev/null || true
      ;;
  esac
}

# rm follows no link that a guest has put into its share.
erase_directory() {
  if [ ! -d "$MICROVMS/$1" ] || ! has_share "$1"; then return 0; fi
  cd "$MICROVMS"
  if [ "$p_copy" = yes ]; then
    rm -rf --one-file-system "./$1"
  else
    enter "$1"
    rm -rf --one-file-system ./etc ./etc.pulumi-microvm-new
    # What the VMM and virtiofsd leave.
    find . -maxdepth 1 ! -type d \( -type s -o -name '*.sock' -o -name '*.sock.pid' \
      -o -name supervisord.pid -o -name 'supervisord.log*' \) -delete
  fi
  sync .
}

# The files with the name of a VM that have no data and no record.
erase_traces() {
  cd /
  rmdir "$MICROVMS/$1" 2>/dev/null || true
  [ ! -d "$GCROOTS/auto" ] ||
    find "$GCROOTS/auto" -name 'pulumi-microvm-*' -lname "$RUN/expected/$1/*" -delete
  rm -rf "$RUN/expected/$1" "$RUN/host-key.$1" "$RUN/slots/$1" "$RUN/slots/$1.new" \
    "$RUN/locks/closure.$1" "$RUN/locks/volume.$1".* "$RUN/locks/vm.$1"
}

erase_vm() {
  lock 6 "vm.$1"
  working
  [ "$has_waited" = no ] || fail_late "$1"
  reason=$(reasons_to_keep "$1" | sed -n 1p)
  if [ "$p_copy" = no ] && { [ -n "$reason" ] || is_in_service "$1"; }; then return 0; fi
  [ -z "$reason" ] || fail foreign "$1 cannot be erased: $reason" "Remove that, and try again."
  for data in $(data_of "$1"); do is_listed "$data" || fail_unconfirmed "$data"; done
  journal "erasing the data of $1"
  for erased in $(images_of "$1"); do erase_image "$erased"; done
  erase_directory "$1"
  rm -rf "$GCROOTS/pulumi-microvm/$1" "$STATE/held/$1" "$STATE/imported/$1"
  remove_files "$STATE/held/.$1"
  erase_traces "$1"
  # shellcheck disable=SC2046
  rm -f $(own "$STATE/vms/$1".* "$STATE/closures/$1".* "$STATE/volumes/$1".* \
    "$STATE/trash/$1".*.json "$STATE/shares/$1".*)
}

# VMs without a record: those that were never created, and the former names of renamed ones.
erase_unrecorded() {
  # shellcheck disable=SC2046
  former=$(sed -n 's/^from=\([a-z0-9-]*\)$/\1/p' /dev/null \
    $(operations | sed 's|$|/parameters|') 2>/dev/null || true)
  for vm in $p_vms $former; do
    if is_foreign "$vm" || is_in_service "$vm"; then continue; fi
    rm -f "$STATE/vms/$vm.json.new" "$STATE/closures/$vm.json.new" "$STATE/volumes/$vm".*.json.new
    erase_traces "$vm"
  done
}

erase_clusters() {
  for cluster in $p_clusters; do
    if [ ! -d "$STATE/backups/$cluster" ] || ! has_own_backups "$cluster"; then continue; fi
    backups=$STATE/backups/$cluster
    [ -z "$(ls -A "$backups")" ] || is_listed "$backups" || fail_unconfirmed "$backups"
    journal "erasing the backups of the cluster $cluster"
    rm -rf --one-file-system "$backups"
  done
  for record in $(own "$STATE"/clusters/*); do rm -f "$record"; done
}

erase_stack() {
  for vm in $(recorded_vms); do erase_vm "$vm"; done
  if is_for_one_vm; then return 0; fi
  erase_unrecorded
  erase_clusters
  for other in $(operations); do
    if [ ! -e "$other/running" ] || flock -ns "$other/running" true; then rm -rf "$other"; fi
  done
  [ "${p_released:-}" = yes ] || lock 6 claims
  working
  journal "releasing this host"
  for tenancy in $(own "$STATE"/hosts/*.new "$STATE"/hosts/*.json); do rm -f "$tenancy"; done
}

await_operations
# While the stack lives on, an `up` can adopt a retained volume without the lock of its VM.
if is_for_one_vm; then lock 4 host; else lock 4 host shared; fi
lock 5 erase
[ "${p_released:-}" != yes ] || require_released
working
[ "$has_waited" = no ] || fail_late "this stack"
[ "$p_copy" = no ] || require_copy
erase_stack
leave_no_log
finish
