#!/bin/bash
# shellcheck shell=bash
# Lists or restores the backups of a claim, in a pod with K8up's image and variables.
#   list NAMESPACE CLAIM      prints two lines of JSON: the snapshots, and their receipts
#   list NAMESPACE            prints one line of JSON: both, for all claims
#   restore SNAPSHOT CLAIM    fills /restore/data/CLAIM, and prints one line of JSON with its losses
set -uo pipefail

LOCKED=11
ERRORS=/tmp/errors

options=(--cache-dir=/tmp/restic)
[[ -z ${CA_CERT_FILE:-} ]] || options+=(--cacert="$CA_CERT_FILE")
[[ -z ${RESTIC_OPTIONS:-} ]] || options+=(--option="$RESTIC_OPTIONS")
if [[ -n ${CLIENT_CERT_FILE:-} && -n ${CLIENT_KEY_FILE:-} ]]; then
  { cat "$CLIENT_CERT_FILE" && echo && cat "$CLIENT_KEY_FILE"; } >/tmp/client.pem || exit
  options+=(--tls-client-cert=/tmp/client.pem)
fi

restic() { /usr/local/bin/restic "${options[@]}" "$@"; }

list() {
  if (($# == 1)); then
    restic snapshots --json --no-lock --host="$1"
    return
  fi
  restic snapshots --json --no-lock --host="$1" --path="/data/$2" &&
    restic snapshots --json --no-lock --host="$1" --tag="receipt=$2"
}

# A repeated pass downloads only what the volume lacks.
restore_pass() {
  echo restoring
  restic restore "$source" --target="$target" --verify --delete --sparse --json --quiet "$@" 2>&1 |
    tee "$ERRORS"
}

# Prints the files and directories that the last pass could not get from the store. An error of the
# volume, such as a full disk, is none of them.
find_lost_items() {
  jq --null-input --raw-input '
    [ inputs | fromjson? | select(.message_type == "error")
      | {item, cause: .error.message}
      | select(.cause | test("<(data|tree)/[0-9a-f]+>|not found in repository"))
    ] | unique_by(.item)' "$ERRORS"
}

# Removes a lost item, because it can have holes.
remove_lost_item() {
  local LC_ALL=C IFS='' pattern file replacement=$'\xef\xbf\xbd'
  rm -rf -- "$target$1" || return
  [[ $1 == *$replacement* ]] || return 0
  # JSON has replaced the bytes that are not UTF-8. So try each file that it can mean.
  pattern=${1//$replacement/?}
  for file in "$target"${pattern//[[\\*]/?}; do
    [[ -f $file && ! -L $file ]] || continue
    restic dump --no-lock "$source" "${file#"$target"}" | cmp -s - "$file" ||
      rm -- "$file" || return
  done
}

# Verifies all but the lost items. A pass can find more: restic names one hard link at a time.
restore_the_rest() {
  local lost='[]' found item
  while true; do
    found=$(find_lost_items) || return
    lost=$(jq --exit-status --slurp --arg top "$top/" '
      (add | unique_by(.item)) as $all
      | (.[0] | length) < ($all | length) and all($all[].item; startswith($top) and . != $top)
      | if . then $all else false end' <<<"$lost $found") || return
    while read -r item; do
      item=$(base64 -d <<<"$item" && echo .) && remove_lost_item "${item%.}" || return
    done < <(jq --raw-output '.[].item | @base64' <<<"$found")
    # In this file, restic expands patterns and variables, and trims spaces.
    jq --raw-output '.[].item | explode | map([.] | implode
      | if . == "$" then "$$" elif . == "\n" then "[\t-\r]"
        elif test("[*?\\[\\\\\\s\ufffd]") then "[\\\(.)]" else . end) | add
    ' <<<"$lost" >/tmp/lost || return
    restore_pass --no-lock --exclude-file=/tmp/lost && break
  done
  jq --compact-output --arg top "$top/" \
    '{lost: length, items: [.[:1000][].item | ltrimstr($top)], cause: .[0].cause}' <<<"$lost"
}

restore() {
  local source=$1 target=/restore top=/data/$2 code=0
  # Only root can give the top directory its owner and mode.
  if ((EUID != 0)); then source=$1:$top target=/restore$top top=''; fi
  restore_pass || code=$?
  # The lock only keeps a prune away. A killed prune or a full store must not prevent a restore.
  if ((code != 0)) && ! restore_pass --no-lock; then
    # A prune that still runs moves data. The next pass reads the new index.
    if ((code != LOCKED)) || ! restore_pass --no-lock; then
      restore_the_rest
      return
    fi
  fi
  echo '{"lost":0}'
}

"$@"
