# needs: k0s-operation k0s-containers k0s-forget k0s-retain
# Joins a cluster by a token. With the data of an earlier start, k0s resumes and needs no token.
# p_token p_cluster p_record p_pod_seconds p_seconds: limit until k0s runs

# Removes the file with the parameters, because it contains the token. They have been read already.
forget_parameters() {
  rm -f "$RUN/operations/$p_operation/parameters"
}

put_token() {
  if has_k0s_data; then return 0; fi
  journal "joining the cluster $p_cluster"
  remove_files "$K0S_MARK" "$k0s_restored"
  mkdir -p "${k0s_token%/*}"
  write_file "$k0s_token" 0600 "$p_token"
  # Containers of an old membership may remain, if the cluster was restored on another controller.
  restart_containers
}

forget_parameters
lock 4 host
require_condition
require_cluster
working
put_token
retain_restored_volumes
allow_start
start_k0s
# A new controller first waits for its vote: STUCK_ETCD_REMEDY in k0sNode/etcd.ts.
[ "$k0s_role" = worker ] || await_hint="If etcd lists it, restart k0s on the other controllers, \
one at a time."
await_k0s "k0s runs" run_k0s 10 status
forget_old_members
record_cluster
finish
