# needs: k0s-disks host-paths-watch
# ExecStart of k0s-disk-watch.service on each worker. It keeps the hostPaths of pods on the disk,
# and reports on its Node what only the worker can see. clients/kube/diskReport.ts reads that.

# An annotation has a limit.
MAX_PATHS=50

# The figures are coarse, so that the Node seldom changes.
print_report() {
  echo "time $(($(date +%s) / 600 * 600))"
  measure_disks pcent,ipcent | sed -nE 's/^ *([0-9]+)% +([0-9]+|-)%? +/disk \1 \2 /p' | sort -u
  # A path is also marked while it moves.
  locked list_paths_in "$WAITING_PATHS" | sed -n "1,${MAX_PATHS}s/^/memory /p"
  if locked lacks_room; then echo "room lacking"; fi
  list_paths_in "$LOST_PATHS" | sed -n "1,${MAX_PATHS}s/^/lost /p"
  list_unsaved_paths | sed -n "1,${MAX_PATHS}s/^/unsaved /p"
}

keep_reporting() {
  sent=
  while :; do
    report=$(print_report)
    if [ "$report" != "$sent" ] && as_kubelet 60 annotate node "$(node_name)" --overwrite \
      "pulumi-microvm/disks=$report" >/dev/null; then
      sent=$report
    fi
    sleep 10
  done
}

# It never ends, because a unit that restarts would fail a live switch.
set +e
find_k0s
keep_reporting &
while :; do
  began=$(date +%s)
  watch_pod_volumes
  # After a failure only, because the kubelet may start a pod meanwhile.
  [ $(($(date +%s) - began)) -gt 60 ] || sleep 2
done
