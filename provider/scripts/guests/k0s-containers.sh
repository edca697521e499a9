# needs: k0s
# Ends the containers of k0s. They survive a stop of k0s (KillMode=process), so that a restart
# disturbs no pod. When a member leaves, they must end: its node is deleted, and the cluster starts
# their pods on other nodes. `k0s reset` does the same before it deletes the data (pkg/cleanup in
# k0sproject/k0s). These functions delete no data, and detach no mount that is in use.
K0S_RUN=/run/k0s
# The kubelet's cgroup for all pods: `kubepods` or `kubepods.slice`.
K0S_PODS=/sys/fs/cgroup/kubepods
# As for ordinary pods in nixos/lib/nodeShutdown.nix.
CLIENT_SECONDS=60
UNMOUNT_SECONDS=30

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

# mounts_below DIRECTORY: reads a mountinfo, and prints the mounts below it, the innermost first.
mounts_below() {
  while read -r _ _ _ _ place _; do
    case $place in "$1"/*) printf '%s\n' "$place" ;; esac
  done | sort -r
}

# pod_processes [TEST...]: takes tests of `find` for the cgroups.
pod_processes() {
  find "$K0S_PODS"* "$@" -name cgroup.procs -exec cat {} + 2>/dev/null || true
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

# await_processes SECONDS PROCESS...: returns when they have ended, or after this time.
await_processes() {
  until_seconds=$(($(date +%s) + $1))
  shift
  while signal_all 0 "$@" && [ "$(date +%s)" -lt "$until_seconds" ]; do sleep 0.5; done
}

# end_processes SECONDS PROCESS...: kills those that still run after this time.
end_processes() {
  grace_seconds=$1
  shift
  signal_all TERM "$@" || return 0
  await_processes "$grace_seconds" "$@"
  signal_all KILL "$@" || true
}

# restart_containers: ends the containers, and the kubelet starts them again. After a restore, their
# programs would wait for changes that are newer than the restored API. Does not wait for a program
# that does not end. Ceph's clients end before its daemons. p_pod_seconds
restart_containers() {
  processes=$(pod_processes)
  [ -n "$processes" ] || return 0
  journal "restarting the containers"
  status "restarting the containers"
  # shellcheck disable=SC2046
  end_processes "$p_pod_seconds" $(storage_client_processes)
  # shellcheck disable=SC2086
  end_processes "$p_pod_seconds" $processes
}

# Prints the kubelet's mounts of volumes that other pods may serve: RBD, also encrypted or through
# NBD, CephFS, NFS, SMB and Longhorn.
# p_volumes: `files` for only NFS and SMB, whose server may be a pod with one of the other volumes.
network_mounts() {
  kinds='(nfs4?|cifs) '
  [ "${p_volumes:-all}" = files ] ||
    kinds="$kinds|[^ ]*ceph|[^ ]+ /dev/((mapper/luks-)?[rn]bd|longhorn/)"
  grep -E " - ($kinds)" /proc/self/mountinfo | mounts_below "$k0s_data/kubelet"
}

storage_client_processes() {
  # The name of a pod's cgroup has its UID, with `-` or `_`.
  network_mounts | sed -n 's|.*/pods/\([0-9a-f-]*\)/.*|\1|p' | sort -u | tr - '?' |
    while read -r uid; do pod_processes -path "*pod$uid*"; done |
    # In a pod that shares its processes, the end of `pause` would kill the others at once.
    while read -r pid; do grep -qsx pause "/proc/$pid/comm" || echo "$pid"; done
}

# Ends the pods with such a volume, and unmounts it, while the storage's pods still run. Without a
# kubelet, nothing else keeps this order, and their last writes would be lost.
end_storage_clients() {
  [ -n "$(network_mounts)" ] || return 0
  journal "ending the pods that use network volumes"
  status "ending the pods that use network volumes"
  # shellcheck disable=SC2046
  end_processes "$CLIENT_SECONDS" $(storage_client_processes)
  # If Ceph is down, this never ends and cannot be killed. So it must not inherit a lock.
  (
    exec >/dev/null 2>&1 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-
    network_mounts | while IFS= read -r place; do
      sync -f "$place" || true
      umount "$place" || true
    done
  ) &
  await_processes "$UNMOUNT_SECONDS" $!
}

# end_containers SECONDS: ends all containers, and kills those that still run after this time.
end_containers() {
  end_storage_clients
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
    mounts_below "$directory" </proc/self/mountinfo |
      while IFS= read -r place; do umount "$place" 2>/dev/null || true; done
  done
}
