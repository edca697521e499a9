# needs: k0s-archive backup-agent
# Sends a backup of the cluster to the bucket, if the site has one. These backups have their own
# repository, because the index of the PVCs' repository could exceed the memory of a controller.
# The provider creates it, and the daily check prunes it.

# Only restic may use the proxy.
kube() (
  unset HTTP_PROXY HTTPS_PROXY
  run_k0s 60 kubectl --namespace=pulumi-microvm "$@"
)

# upload_backup SECONDS: sends the backup that archive_k0s has made, and records the result.
upload_backup() {
  wants_upload || return 0
  upload_directory=$(mktemp -d "$RUN/upload.XXXXXX") || return
  upload_fault=''
  (send_backup "$1" <"$K0S_BACKUPS/$archive_name" 2>"$upload_directory/errors") >/dev/null ||
    upload_fault=$(first_upload_error)
  rm -rf "$upload_directory"
  record_backup "$upload_fault" || return
  [ -z "$upload_fault" ] || echo "the upload of the backup failed: $upload_fault" >&2
  [ -z "$upload_fault" ]
}

# Reads all lines: in a unit, a writer whose reader has ended logs "Broken pipe". If a time limit
# ends restic, all that follows the signal is noise.
first_upload_error() {
  upload_error=$(sed '/signal .* received/,$d; /^$/d' "$upload_directory/errors" | sed -n 1p)
  printf '%s\n' "${upload_error:-the bucket has not answered in time}"
}

# A controller that lacks the keys of the cluster's bucket tries too, and so records a fault.
# shellcheck disable=SC1091 # the provider writes the file
wants_upload() (
  if [ -e "$BACKUP_AGENT/keys.sh" ]; then
    . "$BACKUP_AGENT/keys.sh"
    [ "$store_schedule" != none ]
  else
    [ -n "$(kube get configmap backups --ignore-not-found --output=name </dev/null)" ]
  fi
)

# open_store DIRECTORY: sets `store`, and exports the variables of restic. The certificate of the
# bucket's CA goes into the directory.
# shellcheck disable=SC1091
open_store() {
  if [ ! -e "$BACKUP_AGENT/keys.sh" ]; then
    echo "$(cat /proc/sys/kernel/hostname) does not have the keys of the bucket. Run up." >&2
    return 1
  fi
  . "$BACKUP_AGENT/keys.sh"
  [ -n "${RESTIC_CACERT:-}" ] || return 0
  printf '%s\n' "$RESTIC_CACERT" >"$1/ca.pem" || return
  RESTIC_CACERT=$1/ca.pem
}

# record_backup FAULT: the result of the last attempt. An empty fault is a success.
record_backup() {
  kube create configmap cluster-backup-result --dry-run=client --output=json \
    --from-literal="time=$(date -u +%Y-%m-%dT%H:%M:%SZ)" \
    --from-literal="name=${archive_name:-}" --from-literal="fault=$1" |
    kube apply --server-side --force-conflicts --validate=false --field-manager=claim-backups \
      --filename=- >/dev/null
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
  # It removes only the locks of processes that have died. restic would try a silent bucket for 15
  # minutes.
  timeout 60 restic unlock </dev/null || return
  timeout "$1" restic backup --quiet --retry-lock=5m --host="$identity" ${marks:+"--tag=$marks"} \
    --stdin --stdin-filename="$archive_name"
}

# Prints the identity of the cluster: UID, or UID.SECONDS after a restore (k0s-retain.sh). It is the
# host name of its snapshots, so the backups of one cluster never displace another's.
cluster_identity() {
  identity_text=$(kube get namespace kube-system \
    '--output=jsonpath={.metadata.uid}.{.metadata.annotations.pulumi-microvm/restored}') || return
  case $identity_text in
    ????????-????-????-????-????????????.*) printf '%s' "${identity_text%.}" ;;
    *)
      echo "the answer of the API server has no UID of the namespace kube-system" >&2
      return 1
      ;;
  esac
}

# Without a state, only these tell a recovery which VMs are abandoned: recovery/contract/vmMarks.ts.
read_vm_marks() {
  kube get namespace kube-system '--output=jsonpath={.metadata.annotations.pulumi-microvm/vm-marks}'
}
