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
LOG_READER=pulumi-microvm-pod-logs.service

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

# pod_members [TEST...]: prints POD:PROCESS for each process. Takes tests of `find` for the cgroups.
pod_members() {
  find "$K0S_PODS"* "$@" -name cgroup.procs -exec grep -H . {} + 2>/dev/null |
    sed -e 's|.*pod\([0-9a-f][0-9a-f_-]*\).*:|\1:|' -e t -e 's|.*:|none:|'
}

pod_processes() {
  pod_members | cut -d : -f 2
}

# Prints the processes that containerd has started as sandboxes, each after a blank. A sandbox holds
# the namespaces of a pod. Its program is `pause`, unless the cluster has another image for it.
sandbox_processes() {
  grep -ls '"io.kubernetes.cri.container-type": *"sandbox"' \
    "$K0S_RUN"/containerd/io.containerd.runtime.v2.task/k8s.io/*/config.json |
    while IFS= read -r bundle; do
      # The file has no newline.
      read -r sandbox 2>/dev/null <"${bundle%/*}/init.pid" || true
      printf ' %s' "${sandbox:-}"
    done
}

# read_process PROCESS: sets `process_name` and `process_parent`. Returns false if it has ended.
read_process() {
  read -r process_stat 2>/dev/null <"/proc/$1/stat" || return 1
  process_name=${process_stat#*\(}
  process_name=${process_name%\)*}
  # shellcheck disable=SC2086 # numbers, after the state
  set -- ${process_stat##*\)}
  process_parent=${2:-}
  # A zombie has ended, unless it has other threads.
  [ "${1:-}" != Z ] || [ "${18:-1}" -gt 1 ]
}

# Reads and discards the output of the containers while k0s is stopped. Only containerd reads these
# pipes, and a program blocks when its pipe is full: containerd/containerd#9342. The unit outlives
# this operation. It ends with the last container, or systemd stops it before k0s starts.
discard_logs() {
  set -- "$K0S_RUN"/containerd/*/containers/*/io/*/*-std[oe]*
  [ -p "$1" ] || return 0
  if ! unit_has_ended "$k0s_service" || ! unit_has_ended "$LOG_READER"; then return 0; fi
  # Descriptor 3 is a writer for a moment, so that the pipe of an ended container opens too.
  # shellcheck disable=SC2016 # for the inner shell
  run_unit --unit="$LOG_READER" --description="Discard the output of pods" --service-type=exec \
    --property=Conflicts="$k0s_service" --property=Before="$k0s_service" \
    /bin/sh -c 'for pipe; do cat 3<>"$pipe" <"$pipe" 3>&- >/dev/null & done; wait' sh "$@" ||
    journal "nothing reads the output of the containers: $order_says"
}

# Stops k0s. Its containers keep working.
stop_k0s_only() {
  stop_k0s
  discard_logs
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

# classify_members MEMBER...: sets `sandboxes` and `programs` to their members. Divides the
# processes of `programs` into `mains`, which a kubelet would signal, and their `children`.
classify_members() {
  sandboxes='' programs='' mains='' children=''
  known_sandboxes="$(sandbox_processes) "
  for member; do
    read_process "${member#*:}" || continue
    case $process_name:$known_sandboxes in
      pause:* | *" ${member#*:} "*) sandboxes="$sandboxes $member" ;;
      *) programs="$programs $member" ;;
    esac
  done
  for member in $programs; do
    read_process "${member#*:}" || continue
    case "$programs " in
      *":$process_parent "*) children="$children ${member#*:}" ;;
      *) mains="$mains ${member#*:}" ;;
    esac
  done
}

# Removes the ended processes from `programs`, and ends the sandbox of each pod that has none left.
end_idle_sandboxes() {
  remaining=''
  for member in $programs; do
    if read_process "${member#*:}"; then remaining="$remaining $member"; fi
  done
  programs=$remaining
  remaining=''
  for member in $sandboxes; do
    case $programs in
      *" ${member%:*}:"*) remaining="$remaining $member" ;;
      *) signal_all KILL "${member#*:}" || true ;;
    esac
  done
  sandboxes=$remaining
}

# await_programs TIME: returns when `programs` have ended, or at this time of `date +%s`.
await_programs() {
  end_idle_sandboxes
  while [ -n "$programs" ] && [ "$(date +%s)" -lt "$1" ]; do
    sleep 0.5
    end_idle_sandboxes
  done
}

# end_pods SECONDS MEMBER...: ends processes of pods, and kills those that run after this time.
# - The main process of each container gets SIGTERM, and ends its children itself. Rook's script
#   passes the signal on to its OSD, which a second one would kill.
# - The children that remain get SIGTERM for the last third of the time. A shell may pass nothing
#   on, and PostgreSQL waits for its sessions.
# - The sandbox of a pod ends last. If the pod shares its processes, that kills all others.
end_pods() {
  grace_seconds=$1
  shift
  discard_logs
  classify_members "$@"
  # shellcheck disable=SC2086
  signal_all TERM $mains || true
  kill_time=$(($(date +%s) + grace_seconds))
  await_programs "$((kill_time - grace_seconds / 3))"
  for child in $children; do
    case "$programs " in *":$child "*) signal_all TERM "$child" || true ;; esac
  done
  await_programs "$kill_time"
  for member in $programs $sandboxes; do signal_all KILL "${member#*:}" || true; done
}

# restart_containers: ends the containers, and the kubelet starts them again. After a restore, their
# programs would wait for changes that are newer than the restored API. Does not wait for a program
# that does not end. Ceph's clients end before its daemons. p_pod_seconds
restart_containers() {
  old_members=$(pod_members)
  [ -n "$old_members" ] || return 0
  journal "restarting the containers"
  status "restarting the containers"
  # shellcheck disable=SC2046
  end_pods "$p_pod_seconds" $(storage_clients)
  # shellcheck disable=SC2086
  end_pods "$p_pod_seconds" $old_members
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

# Prints the members of the pods that have such a volume.
storage_clients() {
  # The name of a pod's cgroup has its UID, with `-` or `_`.
  network_mounts | sed -n 's|.*/pods/\([0-9a-f-]*\)/.*|\1|p' | sort -u | tr - '?' |
    while read -r uid; do pod_members -path "*pod$uid*"; done
}

# Ends the pods with such a volume, and unmounts it, while the storage's pods still run. Without a
# kubelet, nothing else keeps this order, and their last writes would be lost.
end_storage_clients() {
  [ -n "$(network_mounts)" ] || return 0
  journal "ending the pods that use network volumes"
  status "ending the pods that use network volumes"
  # shellcheck disable=SC2046
  end_pods "$CLIENT_SECONDS" $(storage_clients)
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
  end_pods "$1" $(pod_members)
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
