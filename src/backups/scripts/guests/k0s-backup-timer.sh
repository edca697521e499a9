# needs: k0s-archive k0s-upload
# ExecStart of k0s-backup.service, which a timer starts on all controllers at the same time. One of
# them makes a backup: the first whose API answers. An imported controller has no such timer.
# $1: a file with a recipient per line  $2: how many backups stay in the /etc share
keys=$1
keep=$2
# This annotation marks the EtcdMembers of controllers that have the timer.
SCHEDULED=pulumi-microvm/backups

# Reads a list of controllers, and prints the first one whose API answers. Each line has a name, an
# address, and the annotation if the controller has it.
first_that_answers() {
  while IFS=$TAB read -r name address scheduled; do
    [ "$name" = "$node" ] || [ -n "$scheduled" ] || continue
    if [ "$name" = "$node" ] || [ "$(
      run_k0s 10 kubectl --server="https://$address:6443" get --raw=/readyz 2>/dev/null </dev/null
    )" = ok ]; then
      echo "$name"
      return
    fi
  done
}

# Prints the list, starting with the controller whose turn it is. Backups stay on the hypervisor of
# their controller. So the turn changes every hour, day and week, to suit all schedules.
in_turn() {
  sorted=$(sort)
  now=$(date +%s)
  passed=$((now / 3600 % 24 + now / 86400 % 7 + now / 604800))
  printf '%s\n' "$sorted" | tail -n "+$((passed % $(printf '%s\n' "$sorted" | wc -l) + 1))"
  printf '%s\n' "$sorted"
}

limit_share() {
  find "$K0S_BACKUPS" -maxdepth 1 -type f -name '*.tar.gz.age' | sort -r |
    tail -n "+$((keep + 1))" | while IFS= read -r old; do rm -f "$old"; done
}

find_k0s
if ! api_answers; then
  echo "no backup: the API of this controller does not answer" >&2
  exit 1
fi
node=$(tr '[:upper:]' '[:lower:]' </proc/sys/kernel/hostname)
# A full etcd rejects the annotation, but a backup is still possible.
run_k0s 60 kubectl annotate etcdmember "$node" "$SCHEDULED=scheduled" --overwrite >/dev/null || true
line='{.metadata.name}{"\t"}{.status.peerAddress}{"\t"}{.metadata.annotations.'$SCHEDULED'}{"\n"}'
members=$(run_k0s 60 kubectl get etcdmembers --output="jsonpath={range .items[*]}$line{end}")
order=$(printf '%s\n' "$members" | in_turn)
# Not a pipe: a unit ignores SIGPIPE, so the writer would log an error when the reader ends early.
turn=$(
  first_that_answers <<END
$order
END
)
if [ "$turn" != "$node" ]; then
  echo "$turn makes the backup"
  exit 0
fi
# Operations of the provider use the same directory.
mkdir -p "$RUN/locks"
exec 4>>"$RUN/locks/host"
flock 4
trap forget_archiving EXIT
archive_k0s "$keys" || {
  echo "the backup failed: $archive_fault" >&2
  if wants_upload; then record_backup "${archive_fault:-k0s has failed}"; fi
  exit 1
}
limit_share
echo "a backup is in $K0S_BACKUPS"
# A slow store must not hold up the provider.
forget_archiving
trap - EXIT
exec 4>&-
upload_backup 14400
