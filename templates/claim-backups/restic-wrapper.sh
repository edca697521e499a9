#!/bin/bash
# K8up calls this script in place of restic. It adds what K8up lacks:
# - Only one pod at a time may create the repository. Two at once would damage it.
# - Each backup of a claim gets a receipt: a tiny snapshot of the same second, whose path says which
#   volume was read, and whether all of its files were.
# - A claim that is slow or cannot be read does not hold up the other claims of its pod.
# - A volume that another cluster has replaced gets no backup, until the user accepts it.
# - The backups of a second cluster with the same claim displace no others in a prune.
# Without access to the Kubernetes API, backups go on, but their receipts name no volume.
set -uo pipefail

RESTIC=/usr/local/bin/restic
INIT_LEASE=(--namespace=k8up lease claim-backups-init)
INIT_SECONDS=100
# Annotates a pod with the claim that it reads now.
READING=pulumi-microvm/backing-up
# Tags the snapshots of the earlier of two volumes that were in use at once. Either can be right.
OWN_RETENTION=own-retention

# For jq. The `since` of a receipt becomes the time from which its volume was that of the claim.
# shellcheck disable=SC2016
RECEIPTS='
  def seconds: (.[:19] + "Z" | fromdate) - (
    if endswith("Z") then 0
    else (.[-6:-5] + "60" | ltrimstr("+") | tonumber)
      * ((.[-5:-3] | tonumber) * 60 + (.[-2:] | tonumber)) end);
  def fields:
    ltrimstr("/receipt?") | split("&") | map(split("=") | {(.[0]): .[1]}) | add
    | .since = ([.since, .chosen | values | seconds] | max);'

kube() { timeout 20 kubectl "$@"; }

# set_holder FIELD EXPECTED HOLDER: fails if that field of the lease has another value.
set_holder() {
  kube patch "${INIT_LEASE[@]}" --type=json --field-manager=claim-backups --patch="[
    {\"op\": \"test\", \"path\": \"$1\", \"value\": \"$2\"},
    {\"op\": \"add\", \"path\": \"/spec/holderIdentity\", \"value\": \"$3\"}]" >/dev/null
}

# Waits for the lease. A holder that exceeds its time is dead.
take_init_lease() {
  local lease version holder seen='' since=$SECONDS
  local fields='jsonpath={.metadata.resourceVersion} {.spec.holderIdentity}'
  while lease=$(kube get "${INIT_LEASE[@]}" --output="$fields"); do
    read -r version holder <<<"$lease"
    if [[ $version != "$seen" ]]; then seen=$version since=$SECONDS; fi
    if [[ -z $holder ]] || ((SECONDS - since > INIT_SECONDS + 30)); then
      set_holder /metadata/resourceVersion "$version" "$1" && return
    fi
    ((SECONDS - since < 2 * INIT_SECONDS)) || break
    echo "waiting for the init of another pod" >&2
    sleep 2
  done
  return 1
}

# K8up runs `init` at the start of each pod, and ignores the error of an existing repository.
init_alone() {
  local holder=$HOSTNAME.$RANDOM$RANDOM code=0 end
  timeout 30 "$RESTIC" cat config --no-lock "${@:2}" &>/dev/null && return
  if ! take_init_lease "$holder"; then
    echo "the lease for init is unavailable; waiting a random time instead" >&2
    sleep $((RANDOM % 60))
  fi
  # BusyBox's timeout returns the exit code of the program, so only the clock shows the limit.
  end=$((SECONDS + INIT_SECONDS))
  timeout "$INIT_SECONDS" "$RESTIC" "$@" || code=$?
  ((code == 0 || SECONDS < end)) || echo "Fatal: the bucket gave no answer for $INIT_SECONDS s" >&2
  set_holder /spec/holderIdentity "$holder" ""
  return "$code"
}

# A first backup can take days. Another one beside it would upload the same data again.
has_long_backup() {
  local count
  count=$(kube get pods --selector=k8upjob --output=json |
    jq --arg key "$READING" --arg claim "$1" --arg own "$(uname -n)" '
      [ .items[]
        | select(.metadata | .annotations[$key] == $claim and .name != $own)
        | select(.metadata.deletionTimestamp == null)
        | .status.containerStatuses[0].state.running.startedAt // empty
        | select(now - fromdate > 3600)
      ] | length') && ((count > 0))
}

# Prints the fields of a receipt that describe the volume of a claim.
describe_volume() {
  kube get persistentvolumeclaim "$1" --output=json | jq --raw-output '
    (.metadata.annotations // {}) as $marks
    | ($marks | has("pulumi-microvm/accepted") or has("pulumi-microvm/reattached")) as $accepted
    | ( $marks["pulumi-microvm/accepted"] // "" | .[:19] + "Z"
        | (try (fromdate | "&chosen=\(todate)") catch "") ) as $chosen
    | "&volume=\(.spec.volumeName)&since=\(.metadata.creationTimestamp)&accepted=\($accepted)"
      + $chosen'
}

# find_later_volume FIELDS: reads the receipts of a claim. Prints the name of a volume with backups
# that has become the claim's after the one of these fields. clients/k8up/lines.ts has an example.
find_later_volume() {
  jq --null-input --raw-output --arg own "${1#&}" "$RECEIPTS"'
    ($own | fields) as $own
    | input | map(.paths[0] | fields | select(.since and .result != "failed"))
    | ([$own, .[] | select(.volume == $own.volume).since] | max) as $since
    | map(select(.since > $since and .since <= now + 3600))
    | max_by(.since).volume // empty'
}

# find_refusal CLAIM FIELDS OPTION...: prints why the volume must get no backup, if it must not.
find_refusal() {
  local later
  [[ -n $2 ]] || return 0
  if ! later=$("$RESTIC" snapshots --json --no-lock --tag="receipt=$1" "${@:3}" |
    find_later_volume "$2"); then
    echo "its earlier backups cannot be listed, so its volume may be a stale one"
  elif [[ -n $later ]]; then
    echo "another cluster has given it the later volume $later. See the backups with" \
      "pulumi-microvm pvc list. Then choose with pvc restore or pvc accept"
  fi
}

# back_up_files CLAIM ERRORS WORD...: runs restic, and returns its exit code.
back_up_files() {
  local code=0
  { "$RESTIC" "${@:3}" --retry-lock=1h 2>&1 >&3 | tee "$2" >&2; } 3>&1
  code=${PIPESTATUS[0]}
  ((code == 0)) ||
    jq --null-input --raw-input --raw-output --arg claim "$1" '
      first(inputs | fromjson? | .error.message // .message) | "cannot back up \($claim): \(.)"
    ' "$2" >&2
  return "$code"
}

back_up() {
  local word previous='' folder='' shared=() tags=()
  for word in "$@"; do
    case $previous in
      --host | --option | --cacert | --tls-client-cert) shared+=("$previous" "$word") ;;
      --tag) tags+=("$previous" "$word") ;;
      *) [[ $word != "${BACKUP_DIR:-/data}"/* ]] || folder=$word ;;
    esac
    # The output of a backup command is no claim.
    [[ $word != --stdin ]] || exec "$RESTIC" "$@"
    previous=$word
  done
  [[ -n $folder ]] || exec "$RESTIC" "$@"

  local claim=${folder##*/} volume refusal time result=failed errors=/tmp/backup-errors
  if has_long_backup "$claim"; then
    echo "cannot back up $claim: an earlier backup of it still runs" >&2
    return 0
  fi
  kube annotate --overwrite pod "$(uname -n)" "$READING=$claim" >/dev/null
  volume=$(describe_volume "$claim")
  refusal=$(find_refusal "$claim" "$volume" "${shared[@]}")
  time=$(date '+%Y-%m-%d %H:%M:%S')
  # Half a second makes the data, and not its receipt, the snapshot `latest`. The further digits
  # pair the two, because another cluster can begin in the same second.
  local pair=${RANDOM}1
  if [[ -n $refusal ]]; then
    echo "cannot back up $claim: $refusal" | tee "$errors" >&2
  else
    back_up_files "$claim" "$errors" "$@" --time="$time.5$pair"
    case $? in
      0) result=complete ;;
      3) result=incomplete ;;
    esac
  fi
  # If the store takes the receipt, the trouble is that of this claim, and K8up goes on.
  printf '%s\n' "$result" "$(head -n 1000 "$errors")" |
    "$RESTIC" backup "${shared[@]}" "${tags[@]}" --quiet --retry-lock=1h --time="$time.0$pair" \
      --tag="receipt=$claim" --stdin \
      --stdin-filename="receipt?claim=$claim$volume&result=$result" || return 1
}

# Reads a list of snapshots. Prints the IDs of those that were made of a volume while its claim
# had a later one, with their receipts. One cluster cannot do that.
find_second_writer() {
  jq --raw-output "$RECEIPTS"'
    def pair: [scan("[.][05]([0-9]+)")];

    map({id, hostname, path: .paths[0], pair: (.time | pair), time: (.time | seconds)})
    | . as $snapshots
    | [$snapshots[] | select(.path | startswith("/receipt?")) | . + (.path | fields)]
    | map(select(.since))
    | group_by([.hostname, .claim])[] as $receipts
    | ($receipts[] | select(.result != "failed")) as $late
    | select(any($receipts[];
        .volume != $late.volume and .since > $late.since and .since < $late.time))
    | $snapshots[]
    | select(.hostname == $late.hostname and .time == $late.time and .pair == $late.pair)
    | select(.path | IN($late.path, "/data/\($late.claim)"))
    | .id'
}

# restic applies the retention to each group of snapshots. A second writer gets its own groups.
forget_by_writer() {
  local word previous='' access=() host=() snapshots late
  for word in "$@"; do
    case $previous in --option | --cacert | --tls-client-cert) access+=("$previous" "$word") ;; esac
    [[ $word != --host=* ]] || host=("$word")
    previous=$word
  done
  snapshots=$("$RESTIC" snapshots --json --no-lock "${access[@]}" "${host[@]}") || return
  late=$(find_second_writer <<<"$snapshots") || return
  if [[ -n $late ]]; then
    xargs "$RESTIC" tag "${access[@]}" --add="$OWN_RETENTION" <<<"$late" || return
  elif [[ $snapshots != *"\"$OWN_RETENTION\""* ]]; then
    exec "$RESTIC" "$@"
  fi
  exec "$RESTIC" "$@" --group-by=host,paths,tags
}

case ${1:-} in
  init) init_alone "$@" ;;
  backup) back_up "$@" ;;
  forget) forget_by_writer "$@" ;;
  *) exec "$RESTIC" "$@" ;;
esac
