#!/bin/bash
# shellcheck shell=bash
# needs: backup-store backup-verdicts
# The daily check of the backups, in a pod with K8up's image. It asks the store itself:
# 1. Does the cluster, and each claim that should have one, have a fresh and complete backup?
# 2. Is today's share of the data intact? The share advances only then, so damage stays reported.
# 3. Does a second cluster write to the same repositories?
# It also asks the cluster whether a member is down, because a dead host may miss no backup.
# It calls the owner's URL only if it has found no fault, and records the result for `status`.
#
# A read that fails, or whose answer has another form, ends its part of the check. That is a fault
# which names the part, and the other parts still run. tests/scripts/dailyCheckSweep.test.ts fails
# each read in turn.
set -euo pipefail
shopt -s inherit_errexit

NO_REPOSITORY=10
# How long a member may be down, as for a restart of its host.
RESTART_MINUTES=15
work=$(mktemp -d)
export RESTIC_CACHE_DIR=$work/cache
: >"$work/faults"
# Fields of the result, as JSON objects. A later one overrides an earlier one.
: >"$work/fields"

kube() { timeout 120 kubectl --namespace=k8up "$@"; }

# fault KIND CAUSE [REPOSITORY]. clients/k8up/dailyCheck.ts has the kinds.
fault() {
  jq --null-input --compact-output --arg kind "$1" --arg cause "$2" --arg of "${3:-}" \
    '{kind: $kind, cause: $cause[:400], repository: $of} | del(.repository | select(. == ""))' \
    >>"$work/faults"
}

first_error() { grep -m 1 . "$work/errors" || echo "it has ended without a message"; }

# give_up CAUSE: ends this part of the check.
give_up() {
  printf '%s\n' "$1" | tee "$work/cause" >&2
  exit 1
}

# require_form FILE WHAT CONDITION: gives up unless the file has one JSON value that meets the
# condition of jq. The errors of jq could quote a secret.
require_form() {
  jq --exit-status --slurp "length == 1 and (.[0] | $3)" "$1" >/dev/null 2>&1 ||
    give_up "$2: the answer has an unexpected form"
}

# read_list FILE KINDS OPTION
read_list() {
  kube get "$2" "$3" --output=json >"$1" 2>"$work/errors" || give_up "$2: $(first_error)"
  require_form "$1" "$2" '.items | type == "array" and all(.kind and .metadata.name)'
}

# read_object FILE KIND NAME [CONDITION]: leaves null if the API server says that the object does
# not exist. With --ignore-not-found, an empty answer would pass for that.
read_object() {
  if kube get "$2" "$3" --output=json >"$1" 2>"$work/errors" </dev/null; then
    require_form "$1" "$2 $3" ".metadata.name and (${4:-true})"
  elif grep -q '^Error from server (NotFound): .*" not found$' "$work/errors"; then
    echo null >"$1"
  else
    give_up "$2 $3: $(first_error)"
  fi
}

# recognise_repository ID: the next backup creates a wiped repository again, and only its ID shows
# that. So the first ID of an address stays in the result. ID is empty if there is no repository.
recognise_repository() {
  local known
  known=$(jq --raw-output '.repositories[env.RESTIC_REPOSITORY] // ""' "$work/previous")
  if [[ -z $known ]]; then
    jq --null-input --arg id "$1" '{repositories: {(env.RESTIC_REPOSITORY): $id}}' >>"$work/fields"
  elif [[ $known != "$1" ]]; then
    fault wiped "$RESTIC_REPOSITORY"
  fi
}

# Ends this part of the check, with the last error of restic.
give_up_on_store() {
  fault store "$(first_error)"
  exit 0
}

# list_snapshots FILE: leaves an empty list if the repository does not exist yet.
list_snapshots() {
  local code=0 id
  probe_repository >"$work/config" 2>"$work/errors" || code=$?
  if ((code == NO_REPOSITORY)); then
    recognise_repository ""
    echo '[]' >"$1"
    return
  fi
  ((code == 0)) || give_up_on_store
  require_form "$work/config" "restic cat config" '.id | length > 0'
  id=$(jq --raw-output .id "$work/config")
  recognise_repository "$id"
  restic snapshots --json --no-lock >"$1" 2>"$work/errors" || give_up_on_store
  require_form "$1" "restic snapshots" 'type == "array" and all(.id and .time)'
}

# read_back ARGUMENT...: runs restic without a lock, which would hold up the backups. A prune moves
# data meanwhile, so a failure is tried again if the index has changed.
read_back() {
  local before
  for _ in 1 2 3; do
    before=$(restic list index --no-lock | sort) || true
    restic "$@" --no-lock --quiet >/dev/null 2>"$work/errors" && return
    cat "$work/errors" >&2
    [[ $(restic list index --no-lock | sort) != "$before" ]] || break
  done
  fault damaged "$RESTIC_REPOSITORY: $(first_error)" "$repository"
}

# A controller need not be a Node, but it renews a lease while it runs.
check_members() {
  local stopped has_left name kind since
  stopped=$(jq --raw-output '.data.stoppedMembers // "" | ascii_downcase' "$work/settings")
  read_list "$work/members" nodes,leases --namespace=kube-node-lease
  jq --raw-output --argjson minutes "$RESTART_MINUTES" "$TIMES"'
    .items[]
    | .metadata.name as $name
    | .kind as $kind
    | if $kind == "Node" then
        .status.conditions[]? | select(.type == "Ready" and .status != "True").lastTransitionTime
      else select($name | startswith("k0s-ctrl-")).spec.renewTime end
    | values | seconds | select(is_older($minutes / 60))
    | "\($name | ltrimstr("k0s-ctrl-")) \($kind) \(shown)"' "$work/members" >"$work/down"
  while read -r name kind since; do
    [[ $stopped != */"$name"/* ]] || continue
    if [[ $kind == Lease ]]; then
      # The lease of a removed controller stays.
      read_object "$work/member" etcdmember "$name"
      has_left=$(jq '. == null
        or any(.status.conditions[]?; .type == "Joined" and .status == "False")' "$work/member")
      [[ $has_left == false ]] || continue
    fi
    jq --null-input --compact-output --arg name "$name" --arg since "$since" \
      '{kind: "member", member: $name, cause: "it is down since \($since)"}' >>"$work/faults"
  done <"$work/down"
}

# check_other_clusters IDENTITY: looks for backups that another cluster has made since this one
# began, and since the last check that has come this far.
check_other_clusters() {
  read_object "$work/namespace" namespace kube-system
  jq --compact-output --slurp --arg host "$1" "$TIMES"'
    . as [{$metadata}, $snapshots, {$writersChecked}]
    | ( [ ($metadata.creationTimestamp, $writersChecked | fromdate),
          ($metadata.annotations["pulumi-microvm/restored"] // 0 | tonumber) ] | max ) as $since
    | [$snapshots[] | select(.hostname != $host).time | seconds | select(is_future | not)]
    | max | select(. > $since)
    | {kind: "writer", cause: "its last backup is of \(shown)"}
  ' "$work/namespace" "$work/snapshots" "$work/previous" >>"$work/faults"
  jq '{writersChecked: .began}' "$work/previous" >>"$work/fields"
}

check_cluster() {
  local repository=cluster schedule identity newest failure
  schedule=$(jq --raw-output .data.clusterSchedule "$work/settings")
  [[ $schedule != none ]] || return 0
  export RESTIC_REPOSITORY=$store.cluster
  list_snapshots "$work/snapshots"
  identity=$(cluster_identity 2>"$work/errors") || give_up "namespace kube-system: $(first_error)"
  check_other_clusters "$identity"
  read_object "$work/upload" configmap cluster-backup-result .data.fault
  failure=$(jq --raw-output '.data.pruneFault // ""' "$work/upload")
  [[ -z $failure ]] || fault prune "$failure"
  failure=$(jq --raw-output '.data.fault // ""' "$work/upload")
  newest=$(jq --arg host "$identity" "$TIMES"'
    map(select(.hostname == $host) | .time |= seconds | select(.time | is_future | not))
    | max_by(.time)' "$work/snapshots")
  judge_cluster_backup "$schedule" "$failure" <<<"$newest" >>"$work/faults"
  [[ $newest != null ]] || return 0
  # A recovery would use this one, and it is replaced before its share comes.
  read_back dump "$(jq --raw-output .id <<<"$newest")" /
  read_back check --read-data-subset="$share/$READ_DAYS"
}

check_claims() {
  local repository=claims
  export RESTIC_REPOSITORY=$store
  read_list "$work/objects" schedules.k8up.io,persistentvolumeclaims --all-namespaces
  list_snapshots "$work/snapshots"
  judge_claims "$work/settings" "$work/objects" "$work/snapshots" >>"$work/faults"
  [[ $(jq length "$work/snapshots") == 0 ]] ||
    read_back check --read-data-subset="$share/$READ_DAYS"
}

# judge_answer FILE: for an answer with the status 2xx. It never quotes the answer, which may repeat
# the URL. healthchecks.io confirms a call with `OK` or `Created`, and Uptime Kuma with `ok: true`.
# Another monitor may answer anything, so that is neither a fault nor a confirmation.
judge_answer() {
  local answer=''
  [[ ! -e $1 ]] || answer=$(head -c 2000 "$1" | tr -d '[:space:]\000' | tr '[:upper:]' '[:lower:]')
  case $answer in
    'ok(notfound)'*) fault ping "the monitor has no check with this URL" ;;
    'ok(ratelimited)'*) fault ping "the monitor has ignored the call, because it gets too many" ;;
    'ok('* | '{'*'"ok":false'*) fault ping "the monitor has refused the call" ;;
    '<!doctypehtml'* | '<html'*)
      fault ping "it leads to a web page, and not to the monitor's check"
      ;;
    ok | created | '{"ok":true}')
      echo '{"isUrlCalled": true, "isCallConfirmed": true}' >>"$work/fields"
      ;;
    *) echo '{"isUrlCalled": true}' >>"$work/fields" ;;
  esac
}

# The Secret has the URL under the name of its stack. So no copy and no other stack finds it.
call_url() {
  local url code=0 status
  [[ ! -s $work/faults ]] || return 0
  read_object "$work/ping" secret backup-ping
  url=$(jq --slurp --raw-output '.[1].data[.[0].data.stack] // "" | @base64d' \
    "$work/settings" "$work/ping")
  [[ -n $url ]] || return 0
  # The URL stays out of the arguments, and out of the messages of curl.
  status=$(printf 'url = "%s"\n' "$url" | curl --config - --globoff --silent --fail --location \
    --max-time 20 --retry 3 --output "$work/answer" --write-out '%{http_code}') || code=$?
  if [[ $status == [345]?? ]]; then
    fault ping "its server has answered with the status $status"
  elif [[ $code == 0 && $status == 2?? ]]; then
    judge_answer "$work/answer"
  else
    fault ping "curl has exited with $code"
  fi
}

# Leaves what the check remembers. Earlier releases have stored fewer fields.
read_previous_result() {
  read_object "$work/stored" configmap backup-check-result '.data.result | fromjson
    | (.time | fromdate) and (.nextShare // 1 | floor) and (.repositories // {} | keys)'
  jq '.data.result // "{}" | fromjson
    | { nextShare: (.nextShare // 1),
        repositories: (.repositories // {}),
        writersChecked: (.writersChecked // .time // (0 | todate)),
        began: (now | todate) }' "$work/stored" >"$work/previous"
}

read_settings() {
  read_object "$work/settings" configmap backup-store '.data | .stack and .clusterSchedule'
  [[ $(<"$work/settings") != null ]] || give_up "the ConfigMap k8up/backup-store is missing"
}

# attempt FUNCTION: runs it in a subshell, and sets `cause` if it fails. In the background, `set -e`
# holds although the exit code is tested, and a signal ends the wait at once.
attempt() {
  local code=0
  cause=''
  : >"$work/cause"
  "$1" &
  wait $! || code=$?
  ((code != 0)) || return 0
  cause=$(<"$work/cause")
  cause=${cause:-it has ended with the exit code $code}
}

# run_part FUNCTION: runs the first of the parts that are left.
run_part() {
  attempt "$1"
  [[ -z $cause ]] || fault broken "it has not checked ${parts_left[0]}: $cause"
  parts_left=("${parts_left[@]:1}")
}

# stop CAUSE: ends the whole check.
stop() {
  stop_cause=$1
  exit 1
}

# Runs at each exit, so that a check which breaks off is no good one.
record_result() {
  local code=$? parts
  if ((${#parts_left[@]} > 0)); then
    printf -v parts '%s, ' "${parts_left[@]}"
    fault broken "it has not checked ${parts%, }: ${stop_cause:-it has ended with the code $code}"
  fi
  jq --slurp --argjson share "$share" --slurpfile previous "$work/previous" \
    --slurpfile fields "$work/fields" '
    reduce $fields[] as $more (
      ($previous[0] | {repositories, writersChecked}) + {
        time: (now | todate),
        isUrlCalled: false,
        isCallConfirmed: false,
        nextShare: ($share + if any(.kind | IN("store", "damaged", "broken")) then 0 else 1 end),
        faults: unique_by(
          [.kind, .claim, .member, .repository, select(.kind | IN("wiped", "broken")).cause]
        )[:1000] };
      . * $more)
  ' "$work/faults" | tee "$work/result"
  write_result backup-check-result --from-file="result=$work/result"
  [[ ! -s $work/faults ]] || exit 1
}

# A new result would forget the IDs of the repositories. The old one stays, and becomes overdue.
attempt read_previous_result
if [[ -n $cause ]]; then
  echo "it has not checked anything, because it cannot read its last result: $cause" >&2
  exit 1
fi
share=$(jq .nextShare "$work/previous")
parts_left=("the cluster's backups" "the PVCs' backups" "the members" "your URL")
trap record_result EXIT
trap 'stop "it was interrupted"' TERM
if [[ ! ${READ_DAYS:-} =~ ^[1-9][0-9]{0,2}$ ]] || ((READ_DAYS > 256)); then
  stop "READ_DAYS in its CronJob must be a number from 1 to 256"
fi
((share <= READ_DAYS)) || share=1
attempt read_settings
[[ -z $cause ]] || stop "$cause"
if open_store "$work" 2>"$work/errors"; then
  run_part check_cluster
  run_part check_claims
else
  fault store "$(first_error)"
  parts_left=("${parts_left[@]:2}")
fi
run_part check_members
run_part call_url
