#!/bin/bash
# shellcheck shell=bash
# needs: backup-store backup-verdicts
# The daily check of the backups, in a pod with K8up's image. It asks the store itself:
# 1. Does the cluster, and each claim that should have one, have a fresh and complete backup?
# 2. Is today's share of the data intact? The share advances only then, so damage stays reported.
# 3. Does a second cluster write to the same repositories?
# It also asks the cluster whether a member is down, because a dead host may miss no backup.
# It calls the owner's URL only if it has found no fault, and records the result for `status`.
set -euo pipefail

NO_REPOSITORY=10
# How long a member may be down, as for a restart of its host.
RESTART_MINUTES=15
work=$(mktemp -d)
export RESTIC_CACHE_DIR=$work/cache
: >"$work/faults"

kube() { timeout 120 kubectl --namespace=k8up "$@"; }

# fault KIND CAUSE [REPOSITORY]. clients/k8up/dailyCheck.ts has the kinds.
fault() {
  jq --null-input --compact-output --arg kind "$1" --arg cause "$2" --arg of "${3:-}" \
    '{kind: $kind, cause: $cause[:400], repository: $of} | del(.repository | select(. == ""))' \
    >>"$work/faults"
}

first_error() { grep -m 1 . "$work/errors" || echo "it has ended without a message"; }

# recognise_repository ID: the next backup creates a wiped repository again, and only its ID shows
# that. So the first ID of an address stays in the result. ID is empty if there is no repository.
recognise_repository() {
  local known
  known=$(jq --raw-output '.[env.RESTIC_REPOSITORY] // ""' <<<"$repositories")
  if [[ -z $known ]]; then
    repositories=$(jq --arg id "$1" '.[env.RESTIC_REPOSITORY] = $id' <<<"$repositories")
  elif [[ $known != "$1" ]]; then
    fault wiped "$RESTIC_REPOSITORY"
  fi
}

# list_snapshots FILE: leaves an empty list if the repository does not exist yet.
list_snapshots() {
  local code=0
  echo '[]' >"$1"
  probe_repository >"$work/config" 2>"$work/errors" || code=$?
  if ((code == 0 || code == NO_REPOSITORY)); then
    recognise_repository "$(jq --raw-output .id "$work/config")"
  fi
  ((code != NO_REPOSITORY)) || return 0
  ((code == 0)) && restic snapshots --json --no-lock >"$1" 2>"$work/errors" && return
  fault store "$(first_error)"
  return 1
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
  local stopped joined name kind since
  stopped=$(jq --raw-output '.data.stoppedMembers // "" | ascii_downcase' "$work/settings")
  kube get nodes,leases --namespace=kube-node-lease --output=json |
    jq --raw-output --argjson minutes "$RESTART_MINUTES" "$TIMES"'
      .items[]
      | .metadata.name as $name
      | .kind as $kind
      | if $kind == "Node" then
          .status.conditions[]? | select(.type == "Ready" and .status != "True").lastTransitionTime
        else select($name | startswith("k0s-ctrl-")).spec.renewTime end
      | values | seconds | select(is_older($minutes / 60))
      | "\($name | ltrimstr("k0s-ctrl-")) \($kind) \(shown)"' >"$work/down"
  while read -r name kind since; do
    [[ $stopped != */"$name"/* ]] || continue
    if [[ $kind == Lease ]]; then
      # The lease of a removed controller stays.
      joined=$(kube get etcdmember "$name" --ignore-not-found \
        --output='jsonpath={.status.conditions[?(@.type=="Joined")].status}' </dev/null)
      [[ $joined == True ]] || continue
    fi
    jq --null-input --compact-output --arg name "$name" --arg since "$since" \
      '{kind: "member", member: $name, cause: "it is down since \($since)"}' >>"$work/faults"
  done <"$work/down"
}

# check_other_clusters IDENTITY: looks for backups that another cluster has made since this one
# began, and since the previous check.
check_other_clusters() {
  kube get namespace kube-system --output=json >"$work/namespace"
  jq --compact-output --slurp --arg host "$1" --arg checked "$last_check" "$TIMES"'
    . as [{$metadata}, $snapshots]
    | ( [ ($metadata.creationTimestamp, $checked | fromdate),
          ($metadata.annotations["pulumi-microvm/restored"] // 0 | tonumber) ] | max ) as $since
    | [$snapshots[] | select(.hostname != $host).time | seconds | select(is_future | not)]
    | max | select(. > $since)
    | {kind: "writer", cause: "its last backup is of \(shown)"}
  ' "$work/namespace" "$work/snapshots" >>"$work/faults"
}

check_cluster() {
  local repository=cluster schedule identity newest failure
  schedule=$(jq --raw-output .data.clusterSchedule "$work/settings")
  [[ $schedule != none ]] || return 0
  export RESTIC_REPOSITORY=$store.cluster
  list_snapshots "$work/snapshots" || return 0
  identity=$(cluster_identity)
  check_other_clusters "$identity"
  failure=$(read_entry configmap cluster-backup-result pruneFault)
  [[ -z $failure ]] || fault prune "$failure"
  failure=$(read_entry configmap cluster-backup-result fault)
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
  kube get schedules.k8up.io,persistentvolumeclaims --all-namespaces --output=json >"$work/objects"
  list_snapshots "$work/snapshots" || return 0
  judge_claims "$work/settings" "$work/objects" "$work/snapshots" >>"$work/faults"
  [[ $(jq length "$work/snapshots") == 0 ]] ||
    read_back check --read-data-subset="$share/$READ_DAYS"
}

# explain_answer FILE: says why a monitor has not taken a call that it has answered with success.
# It never quotes the answer, which may repeat the URL.
explain_answer() {
  local answer=''
  [[ ! -e $1 ]] || answer=$(head -c 2000 "$1" | tr -d '[:space:]\000' | tr '[:upper:]' '[:lower:]')
  case $answer in
    'ok(notfound)'*) echo "the monitor has no check with this URL" ;;
    'ok(ratelimited)'*) echo "the monitor has ignored the call, because it gets too many" ;;
    'ok('* | '{'*'"ok":false'*) echo "the monitor has refused the call" ;;
    '<!doctypehtml'* | '<html'*) echo "it leads to a web page, and not to the monitor's check" ;;
  esac
}

# The Secret has the URL under the name of its stack. So no copy and no other stack finds it.
call_url() {
  local url stack code=0 status refusal
  stack=$(jq --raw-output .data.stack "$work/settings")
  url=$(read_entry secret backup-ping "$stack")
  [[ -n $url ]] || return 0
  # The URL stays out of the arguments, and out of the messages of curl.
  status=$(printf 'url = "%s"\n' "$url" | curl --config - --globoff --silent --fail --location \
    --max-time 20 --retry 3 --output "$work/answer" --write-out '%{http_code}') || code=$?
  if ((code == 0)); then
    refusal=$(explain_answer "$work/answer")
    if [[ -z $refusal ]]; then is_called=true; else fault ping "$refusal"; fi
  elif [[ $status == 000 ]]; then
    fault ping "curl has exited with $code"
  else
    fault ping "its server has answered with the status $status"
  fi
}

# Runs at each exit, so that a check which breaks off is no good one. After a signal, the exit code
# here can be 0.
record_result() {
  local code=$? cause="it was interrupted"
  ((code == 0)) || cause="it has ended with the exit code $code"
  [[ $is_finished == true ]] || fault broken "$cause"
  jq --slurp --argjson called "$is_called" --argjson share "$share" --argjson ids "$repositories" '
    { time: (now | todate),
      isUrlCalled: $called,
      nextShare: ($share + if any(.kind | IN("store", "damaged", "broken")) then 0 else 1 end),
      repositories: $ids,
      faults: unique_by([.kind, .claim, .member, .repository, select(.kind == "wiped").cause])
        [:1000] }
  ' "$work/faults" | tee "$work/result"
  write_result backup-check-result --from-file="result=$work/result"
  [[ ! -s $work/faults ]] || exit 1
}

is_called=false
is_finished=false
previous=$(read_entry configmap backup-check-result result)
share=$(jq --slurp '.[0].nextShare // 1' <<<"$previous")
last_check=$(jq --slurp --raw-output '.[0].time // (0 | todate)' <<<"$previous")
repositories=$(jq --slurp '.[0].repositories // {}' <<<"$previous")
trap record_result EXIT
if [[ ! ${READ_DAYS:-} =~ ^[1-9][0-9]{0,2}$ ]] || ((READ_DAYS > 256)); then
  fault broken "READ_DAYS in its CronJob must be a number from 1 to 256"
  is_finished=true
  exit 0
fi
((share <= READ_DAYS)) || share=1
kube get configmap backup-store --output=json >"$work/settings"
if open_store "$work" 2>"$work/errors"; then
  check_cluster
  check_claims
else
  fault store "$(first_error)"
fi
check_members
[[ -s $work/faults ]] || call_url
is_finished=true
