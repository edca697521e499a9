#!/bin/bash
# shellcheck shell=bash
# Lists or restores the backups of a claim, in a pod with K8up's image and variables.
#   list NAMESPACE CLAIM      prints two lines of JSON: the snapshots, and their receipts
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

# Removes the lost items, which can have holes, and verifies all the others.
restore_the_rest() {
  local lost item
  lost=$(find_lost_items) || return
  jq --exit-status --arg top "$top/" 'length > 0 and all(.item | startswith($top) and . != $top)' \
    <<<"$lost" >/dev/null || return
  while read -r item; do
    item=$(base64 -d <<<"$item" && echo .) && rm -rf -- "$target${item%.}" || return
  done < <(jq --raw-output '.[].item | @base64' <<<"$lost")
  # In this file, restic expands patterns and variables, and trims spaces.
  jq --raw-output '.[].item | gsub("(?<c>[*?\\[\\\\])"; "\\\(.c)") | gsub("[$\\s\ufffd]"; "?")' \
    <<<"$lost" >/tmp/lost || return
  restore_pass --no-lock --exclude-file=/tmp/lost || return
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
