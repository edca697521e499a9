# needs: k0s-operation k0s-containers
# Restarts k0s and the containers if k0s runs. Needed after a restore, because they have seen
# objects that are newer than the restored API. p_pod_seconds
# p_server: the URL of the API for workers. The controllers that this member knows may be gone.

# k0s reads this file when it starts. It also uses the addresses of the API servers that it has seen
# last.
set_server() {
  kubeconfig=$k0s_data/kubelet.conf
  [ -e "$kubeconfig" ] || return 0
  content=$(sed "s|^\( *server: \).*|\1$p_server|" "$kubeconfig")
  [ "$content" != "$(cat "$kubeconfig")" ] || return 0
  journal "setting the server of the kubelet to $p_server"
  write_file "$kubeconfig" 0600 "$content"
}

lock_in_time
working
set_server
if ! unit_has_ended "$k0s_service"; then
  journal "restarting k0s: the cluster was restored"
  order systemctl restart "$k0s_service" || fail operation "k0s did not restart: $(k0s_lines)"
  restart_containers
fi
finish
