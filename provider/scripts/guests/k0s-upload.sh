# needs: k0s-archive backup-store
# Sends a backup of the cluster to the store of the claims' backups, if the cluster has one, and
# prunes the older ones there. They have their own repository: the index of the claims' repository
# could exceed the memory of a controller, and their prune would have to wait for a long backup.

BACKUP_PROXY=/etc/k0s/backup-proxy

# Only restic may use the proxy.
kube() (
  unset HTTP_PROXY HTTPS_PROXY
  run_k0s 60 kubectl --namespace=k8up "$@"
)

# upload_backup SECONDS: sends the backup that archive_k0s has made, and records the result.
upload_backup() {
  wants_upload || return 0
  upload_directory=$(mktemp -d "$RUN/upload.XXXXXX") || return
  upload_fault=''
  prune_fault=''
  (
    send_backup "$1" <"$K0S_BACKUPS/$archive_name" 2>"$upload_directory/upload" || exit
    prune_backups "$1" </dev/null 2>"$upload_directory/prune"
  ) >/dev/null || if [ -e "$upload_directory/prune" ]; then
    prune_fault=$(first_error_of prune)
  else
    upload_fault=$(first_error_of upload)
  fi
  rm -rf "$upload_directory"
  record_backup "$upload_fault" || return
  [ -z "$upload_fault" ] || echo "the upload of the backup failed: $upload_fault" >&2
  [ -z "$prune_fault" ] || echo "the pruning of older backups failed: $prune_fault" >&2
  [ -z "$upload_fault$prune_fault" ]
}

# Reads all lines: in a unit, a writer whose reader has ended logs "Broken pipe".
first_error_of() {
  upload_error=$(without_interruption <"$upload_directory/$1" | sed '/^$/d' | sed -n 1p)
  printf '%s\n' "${upload_error:-restic has timed out}"
}

# The module k0s-node writes networking.proxy into this file, one NAME=VALUE on each line. A unit
# does not get the variables of a login.
use_proxy() {
  [ -e "$BACKUP_PROXY" ] || return 0
  while IFS='=' read -r proxy_name proxy_value; do
    export "$proxy_name=$proxy_value"
  done <"$BACKUP_PROXY"
}

# If the API does not answer, the daily check finds that the backup is missing.
wants_upload() {
  upload_schedule=$(read_entry configmap backup-store clusterSchedule) || return
  [ "${upload_schedule:-none}" != none ]
}

# record_backup FAULT: the result of the last attempt. An empty fault is a success.
record_backup() {
  write_result cluster-backup-result --from-literal="time=$(date -u +%Y-%m-%dT%H:%M:%SZ)" \
    --from-literal="name=${archive_name:-}" --from-literal="fault=$1" \
    --from-literal="pruneFault=${prune_fault:-}"
}

send_backup() {
  if ! command -v restic >/dev/null; then
    echo "$(cat /proc/sys/kernel/hostname) has no restic. Update the flake's input" \
      "pulumi-microvm, run up, and restart the VM if it is stale. If it is imported, add restic" \
      "to its system." >&2
    return 1
  fi
  open_store "$upload_directory" || return
  identity=$(cluster_identity) || return
  marks=$(read_vm_marks) || return
  export RESTIC_REPOSITORY="$store.cluster" RESTIC_CACHE_DIR="$upload_directory"
  use_proxy
  ensure_repository || return
  # It removes only the locks of processes that have died.
  timeout 60 restic unlock </dev/null || return
  timeout "$1" restic backup --quiet --retry-lock=5m --host="$identity" ${marks:+"--tag=$marks"} \
    --stdin --stdin-filename="$archive_name"
}

# Without a state, only these tell a recovery which VMs are abandoned: contract/vmMarks.ts.
read_vm_marks() {
  kube get namespace kube-system '--output=jsonpath={.metadata.annotations.pulumi-microvm/vm-marks}'
}

# Follows the Schedule of the claims. That has no retention if the store is append-only. The
# cluster must not pass other options to restic, which runs as root.
prune_backups() {
  retention=$(read_entry configmap backup-store retention) || return
  retention=$(printf '%s\n' "$retention" | grep -Ex -e '--keep-[a-z]+=[0-9]+') || return 0
  # shellcheck disable=SC2086
  timeout "$1" restic forget --quiet --retry-lock=5m --host="$identity" --group-by=host \
    $retention --prune
}

# Two `restic init` at once would damage the repository. So a controller that does not get the
# lock waits until the time of its holder has passed.
ensure_repository() {
  found=0
  probe_repository 2>"$upload_directory/probe" || found=$?
  if [ "$found" != 10 ]; then
    cat "$upload_directory/probe" >&2
    return "$found"
  fi
  kube create configmap cluster-backup-init 2>/dev/null || sleep 90
  timeout 60 restic init </dev/null || true
  kube delete configmap cluster-backup-init --ignore-not-found
  probe_repository
}
