# Opens the store of the backups, for a controller and for the daily check. The ConfigMap
# k8up/backup-store has its address, and says which objects have its credentials: one line
# `VARIABLE KIND NAME KEY` for each. The caller defines `kube`, which runs kubectl in k8up.

# read_entry KIND NAME KEY: prints nothing if the object or its entry is missing. A cut address can
# look valid, so kubectl ends its answer with a mark, and an answer without the mark is refused.
read_entry() {
  entry_value=.
  [ "$1" != secret ] || entry_value='base64decode .'
  entry_format="{{with .data}}{{with index . \"$3\"}}{{$entry_value}}{{end}}{{end}}:END"
  entry_text=$(kube get --ignore-not-found --output="go-template=$entry_format" \
    -- "$1" "$2" </dev/null) || return
  case $entry_text in
    '' | *:END) printf '%s' "${entry_text%:END}" ;;
    *)
      echo "$1 $2: the answer has an unexpected form" >&2
      return 1
      ;;
  esac
}

# open_store DIRECTORY: sets `store`, and exports the variables of restic. Certificates go into the
# directory. A controller runs restic as root, so the cluster must not name a path or a command.
open_store() {
  store=$(read_entry configmap backup-store repository) || return
  case $store in
    s3:* | rest:* | b2:* | azure:* | gs:*) ;;
    *)
      echo "the ConfigMap k8up/backup-store has no address of a store" >&2
      return 1
      ;;
  esac
  store_entries=$(read_entry configmap backup-store credentials) || return
  while read -r store_variable store_kind store_name store_key; do
    store_value=$(read_entry "$store_kind" "$store_name" "$store_key") || return
    [ -n "$store_value" ] || continue
    case $store_variable in
      RESTIC_CACERT | RESTIC_TLS_CLIENT_CERT)
        printf '%s\n' "$store_value" >>"$1/$store_variable" || return
        export "$store_variable=$1/$store_variable"
        ;;
      RESTIC_PASSWORD | RESTIC_REST_* | AWS_*ACCESS_KEY* | AWS_DEFAULT_REGION | \
        B2_ACCOUNT_* | AZURE_ACCOUNT_* | GOOGLE_PROJECT_ID | GOOGLE_ACCESS_TOKEN)
        export "$store_variable=$store_value"
        ;;
    esac
  done <<END
$store_entries
END
  [ -z "${RESTIC_PASSWORD:-}" ] || return 0
  echo "no Secret in the namespace k8up has the password of the backups" >&2
  return 1
}

# Filters the errors of restic. If a time limit ends it, all that follows the signal is noise.
without_interruption() { sed '/signal .* received/,$d'; }

# probe_repository: prints its configuration, or returns 10 if it does not exist. restic would try a
# silent store for 15 minutes. Only the clock shows that the limit has ended it, because BusyBox's
# timeout returns the exit code of the program.
probe_repository() {
  probe_seconds=${OPEN_SECONDS:-60}
  probe_end=$(($(date +%s) + probe_seconds))
  probe_code=0
  { probe_errors=$(timeout "$probe_seconds" restic cat config --no-lock 2>&1 >&3); } 3>&1 ||
    probe_code=$?
  [ "$probe_code" != 0 ] || return 0
  printf '%s\n' "$probe_errors" | without_interruption >&2
  [ "$(date +%s)" -lt "$probe_end" ] || echo "the store does not answer" >&2
  return "$probe_code"
}

# Prints the identity of the cluster: UID, or UID.SECONDS after a restore (guests/k0s-retain.sh).
# It is the host name of its snapshots, so the backups of one cluster never displace another's.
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

# write_result NAME OPTION...: replaces a ConfigMap that `status` reads.
write_result() {
  kube create configmap "$@" --dry-run=client --output=json |
    kube apply --server-side --force-conflicts --validate=false --field-manager=claim-backups \
      --filename=- >/dev/null
}
