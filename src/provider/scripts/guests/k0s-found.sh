# needs: k0s-operation k0s-owner k0s-forget k0s-retain
# Founds a cluster on this controller, or resumes it if the data is there. Records its owner, beside
# the data and in the API, and makes our identity. docs/design.md#when-k0s-starts
# p_cluster p_record p_stack p_project
# p_founds: yes, or no if the provider has seen data here: then only a resume is allowed
# p_seconds: limit until the API answers

# k0s on an imported VM must already run. This script does not start it.
runs_cluster() {
  has_k0s_data && ! unit_has_ended "$k0s_service"
}

# Stops k0s if it tries to join with the token of an interrupted join, because it would do so for
# ever. A start that founds a cluster never has a token file.
stop_joining() {
  if [ ! -e "$k0s_token" ] || has_k0s_data || unit_has_ended "$k0s_service"; then return 0; fi
  journal "stopping k0s: it tries to join by an old token"
  stop_k0s
}

# Starts k0s, with a founding mark if there is no data. A running unit does not consume the mark, so
# an old join is stopped first.
found() {
  [ "$p_founds" = no ] || stop_joining
  ask_state "$k0s_service"
  case $unit_state in active | activating | reloading) return 0 ;; esac
  if ! has_k0s_data; then
    [ "$p_founds" = yes ] || fail data-loss \
      "the data of the cluster $p_cluster is gone; no other cluster was created" \
      "Run up again: it looks at all controllers before it decides."
    is_founding=yes
    journal "creating the cluster $p_cluster"
    remove_files "$k0s_token" "$k0s_restored"
    write_file "$K0S_MARK" 0600 "$p_cluster"
  fi
  retain_restored_volumes
  allow_start
  start_k0s
}

# Ends the wait for the API early. If k0s fails before etcd has data, for example because a command
# has tested its lock just then, the founding mark is used up and systemd does not start it again.
answers_or_has_ended() {
  api_answers || founding_has_ended
}

founding_has_ended() {
  ! has_k0s_data && unit_has_ended "$k0s_service"
}

# Waits for the namespace, which appears some moments after the API answers. Another controller of
# the cluster may have recorded the owner meanwhile.
record_owner() {
  if [ "$is_founding" = no ]; then
    read_owner || fail operation "the owner of the cluster could not be read from its API"
    [ -z "$owner" ] || return 0
  fi
  journal "recording the owner of the cluster $p_cluster in its API"
  await_k0s "the API has the owner of the cluster" write_owner
}

write_owner() {
  if run_k0s 30 kubectl create configmap "$K0S_OWNER" --namespace=kube-system \
    --from-literal=stack="$p_stack" --from-literal=project="$p_project" \
    --from-literal=cluster="$p_cluster"; then
    owner=$p_stack$TAB$p_project
    return 0
  fi
  read_owner && [ -n "$owner" ]
}

is_founding=no
lock 4 host
require_role controller
require_cluster
runs_cluster || require_condition
working
found
await_k0s "the API answers" answers_or_has_ended
if founding_has_ended; then
  fail operation "k0s ended before it created the cluster: $(k0s_lines)" \
    "Run up again. If it fails again, check the log: {k0s-log}"
fi
# k0s defines this kind a moment later, and the provider needs it to list the members.
await_k0s "k0s lists the members of etcd" run_k0s 30 kubectl get etcdmembers
forget_old_members
record_owner
refuse_other_owner
record_cluster
ensure_identity
finish
