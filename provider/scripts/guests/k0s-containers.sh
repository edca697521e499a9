# needs: k0s
# Ends the containers of k0s. They survive a stop of k0s (KillMode=process), so that a restart
# disturbs no pod. When a member leaves, they must end: its node is deleted, and the cluster starts
# their pods on other nodes. `k0s reset` does the same before it deletes the data (pkg/cleanup in
# k0sproject/k0s). These functions delete no data, and detach no mount that is in use.
K0S_RUN=/run/k0s
# The kubelet's cgroup for all pods: `kubepods` or `kubepods.slice`.
K0S_PODS=/sys/fs/cgroup/kubepods

pods_run() {
  grep -qsx 'populated 1' "$K0S_PODS"*/cgroup.events
}

# Prints the processes that manage containers of k0s, but not Docker's processes.
k0s_shims() {
  grep -lsx 'containerd-shim.*' /proc/[0-9]*/comm | while IFS= read -r shim; do
    shim=${shim%/comm}
    if grep -qsF "$K0S_RUN/" "$shim/cmdline"; then echo "${shim#/proc/}"; fi
  done
}

containers_have_ended() {
  if pods_run; then return 1; fi
  [ -z "$(k0s_shims)" ]
}

# mounts_below DIRECTORY: prints the mounts below it, the innermost first.
mounts_below() {
  while read -r _ _ _ _ place _; do
    case $place in "$1"/*) printf '%s\n' "$place" ;; esac
  done </proc/self/mountinfo | sort -r
}

pod_processes() {
  find "$K0S_PODS"* -name cgroup.procs -exec cat {} + 2>/dev/null || true
}

# signal_all SIGNAL PROCESS...: returns false if none of the processes exists.
signal_all() {
  signal=$1
  shift
  exists=1
  for process; do
    if kill -s "$signal" "$process" 2>/dev/null; then exists=0; fi
  done
  return "$exists"
}

# restart_containers: ends the containers, and the kubelet starts them again. After a restore, their
# programs would wait for changes that are newer than the restored API. Does not wait for a program
# that does not end. It may be writing to Ceph, whose daemons end here too. p_pod_seconds
restart_containers() {
  processes=$(pod_processes)
  [ -n "$processes" ] || return 0
  journal "restarting the containers"
  status "restarting the containers"
  until_seconds=$(($(date +%s) + p_pod_seconds))
  # shellcheck disable=SC2086
  signal_all TERM $processes || return 0
  # shellcheck disable=SC2086
  while signal_all 0 $processes && [ "$(date +%s)" -lt "$until_seconds" ]; do sleep 0.5; done
  # shellcheck disable=SC2086
  signal_all KILL $processes || true
}

# end_containers SECONDS: ends all containers, and kills those that still run after this time.
end_containers() {
  journal "ending the containers that k0s has left"
  status "ending the containers"
  # shellcheck disable=SC2046
  signal_all TERM $(pod_processes) || true
  until_seconds=$(($(date +%s) + $1))
  while pods_run && [ "$(date +%s)" -lt "$until_seconds" ]; do sleep 0.5; done
  # shellcheck disable=SC2046
  signal_all KILL $(pod_processes) $(k0s_shims) || true
  retry containers_have_ended || fail operation "containers of k0s do not end" \
    "Restart the VM, then run up again."
  # Mounts that are in use remain. k0s-set-aside.sh reports them.
  for directory in "$k0s_data/kubelet" "$K0S_RUN"; do
    mounts_below "$directory" |
      while IFS= read -r place; do umount "$place" 2>/dev/null || true; done
  done
}
