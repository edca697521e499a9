# needs: k0s-operation k0s-containers k0s-listed
# Stops k0s, and prevents a start until the provider founds, joins or resumes. p_reason
# p_pod_seconds: the time for containers to end. Empty: they keep running.
# p_cluster_ends: if set, the pods that use Ceph end. Ceph goes on for the clients on other nodes.

# Records the version of k0s. The data can outlive the VM, and the next system may have another
# version.
record_version() {
  [ ! -e "$k0s_own/stopped" ] || return 0
  version=$(run_k0s 10 version) || return 0
  mkdir -p "$k0s_own"
  write_file "$k0s_own/version" 0600 "$version"
}

lock_in_time
working
require_as_listed
journal "stopping k0s: $p_reason"
remove_files "$K0S_MARK"
record_version
forbid_start "$p_reason"
stop_k0s_only
[ -z "${p_cluster_ends:-}" ] || end_storage_clients
[ -z "$p_pod_seconds" ] || end_containers "$p_pod_seconds"
finish
