# needs: k0s-operation k0s-retain-patch
# Gives the volumes of a restored cluster the reclaim policy Retain, before the cluster runs.
#
# Example: the volume of shop/data had the policy Delete in the backup. Later it was retained, and a
# commit removed the PVC. After the restore, Flux deletes that claim again, and the provisioner
# would erase the volume.
#
# A provisioner erases only a released volume, and only kube-controller-manager releases one. So k0s
# first runs without it, as a child of this operation. The file `stopped` keeps the unit from
# starting until that has succeeded, also after a crash.

# Becomes k0s with the arguments of its unit, but without a kubelet and kube-controller-manager.
exec_k0s_without_controllers() {
  # xargs reads quotes as systemd does, and expands nothing.
  # shellcheck disable=SC2016
  words=$(printf '%s\n' "$k0s_command" | xargs printf '%s\n' | grep -vxF '$K0S_TOKEN_ARGUMENT')
  set --
  while IFS= read -r word; do set -- "$@" "$word"; done <<END
$words
END
  umask 022
  exec timeout --foreground --kill-after=120 "$((p_seconds + 120))" "$@" \
    --token-file="$k0s_token" --enable-worker=false --disable-components=kube-controller-manager
}

# list_with KIND FIELDS: prints a line for each object.
list_with() {
  run_k0s 60 kubectl get "$1" --all-namespaces \
    --output='jsonpath={range .items[*]}'"$2"'{"\n"}{end}'
}

# Reads lines of a volume and the arguments of is_scratch, and prints the volumes of scratch data.
select_scratch() (
  set -f
  while read -r volume fields; do
    # shellcheck disable=SC2086 # words
    if is_scratch $fields; then echo "$volume"; fi
  done
)

# Succeeds if no volume is left to retain. It spares only scratch data, because the backup does not
# tell what has become of the other volumes since.
retain_volumes() {
  volumes=$(list_with pv '{.metadata.name} {.spec.persistentVolumeReclaimPolicy}') || return 1
  claims=$(list_with pvc "{.spec.volumeName} $SCRATCH_FIELDS") || return 1
  ephemeral=$(printf '%s\n' "$claims" | select_scratch)
  volumes=$(printf '%s\n' "$volumes" | sed -n 's/ Delete$//p' | grep -vxF "$ephemeral") || return 0
  # Names have no blanks and no patterns.
  # shellcheck disable=SC2086
  run_k0s 60 kubectl patch pv $volumes --type=merge --patch="$K0S_RETAIN"
}

# Gives the restored cluster an identity of its own, because the former one may still run and make
# backups. The number grows with each restore, also if a clock was wrong.
mark_restored() {
  former_mark=$(run_k0s 60 kubectl get namespace kube-system \
    '--output=jsonpath={.metadata.annotations.pulumi-microvm/restored}') || return 1
  case $former_mark in '' | *[!0-9]*) former_mark=0 ;; esac
  new_mark=$(date +%s)
  [ "$new_mark" -gt "$former_mark" ] || new_mark=$((former_mark + 1))
  run_k0s 60 kubectl annotate namespace kube-system "pulumi-microvm/restored=$new_mark" --overwrite
}

# retain_restored_volumes: must come before each `allow_start`. p_seconds
retain_restored_volumes() {
  if ! is_restored || [ ! -e "$k0s_own/stopped" ]; then return 0; fi
  journal "retaining the volumes of the restored cluster"
  status "retaining the volumes of the restored cluster"
  says=$RUN/k0s-retain.log
  # Without the descriptors of the operation, whose locks would stay with a process that is left.
  (exec_k0s_without_controllers) </dev/null >"$says" 2>&1 3>&- 4>&- 7>&- &
  first_k0s=$!
  until_seconds=$(($(date +%s) + p_seconds))
  is_retained=yes
  until api_answers && { retain_volumes && mark_restored; } >>"$says" 2>"$says.api"; do
    if [ "$(date +%s)" -ge "$until_seconds" ] || ! kill -0 "$first_k0s" 2>/dev/null; then
      is_retained=no
      break
    fi
    sleep 0.5
  done
  kill "$first_k0s" 2>/dev/null || true
  wait "$first_k0s" || true
  cause=$(cat "$says" "$says.api" 2>/dev/null | tail -n 1)
  rm -f "$says.api"
  [ "$is_retained" = yes ] || fail operation \
    "the restored cluster was not started, because its volumes could not be retained: $cause" \
    "Check $says in the guest, and repeat the command. To start although Flux may erase volumes, \
remove $k0s_own/stopped in the guest, and run up."
}
