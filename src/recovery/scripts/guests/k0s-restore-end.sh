# needs: k0s-operation k0s-containers
# Ends a restore, after the objects of the old members were removed and the other kubelets have
# restarted. p_pod_seconds
lock_in_time
working
restart_containers
journal "ending the restore of the cluster $k0s_cluster"
remove_files "$k0s_restored" "$k0s_own/account"
finish
