# needs: k0s-operation
# Removes objects of the old cluster after a restore. The API still has objects, leases and
# addresses of old controllers, and nodes that the site has removed since the backup.
K0S_MANAGED=.metadata.annotations.pulumi-microvm/managed
# clients/k0s/adminAccount.ts
K0S_ADMIN_ACCOUNT=pulumi-microvm-admin

kubectl() {
  run_k0s 60 kubectl "$@"
}

names_of() {
  kubectl get "$@" --output='jsonpath={range .items[*]}{.metadata.name}{"\n"}{end}'
}

# is_member NAME: etcd has this controller.
is_member() {
  case $etcd_members in *"\"$1\":"*) return 0 ;; esac
  return 1
}

forget_controllers() {
  etcd_members=$(run_k0s 60 etcd member-list --data-dir="$k0s_data")
  objects=$(names_of etcdmembers)
  for object in $objects; do
    is_member "$object" || kubectl delete etcdmember "$object" --ignore-not-found >/dev/null
  done
  leases=$(names_of leases --namespace=kube-node-lease)
  for lease in $leases; do
    case $lease in k0s-ctrl-*) ;; *) continue ;; esac
    is_member "${lease#k0s-ctrl-}" || kubectl delete lease "$lease" --ignore-not-found \
      --namespace=kube-node-lease >/dev/null
  done
}

# Workers that start get the addresses of all API servers from these ConfigMaps. k0s updates them
# about a minute after its own start, which is too late for workers that restart after the restore.
# k0s replaces an object completely if it lacks the annotations of k0s (pkg/applier/stack.go).
forget_addresses() {
  # The restored etcd has one member: this controller.
  address=$(printf '%s\n' "$etcd_members" | sed -n 's|.*https://\([^"]*\):.*|\1|p')
  data='{"apiServerAddresses":"[\"'$address':6443\"]"}'
  profiles=$(
    names_of configmaps --namespace=kube-system --selector=k0s.k0sproject.io/worker-profile
  )
  for profile in $profiles; do
    kubectl patch configmap "$profile" --namespace=kube-system --type=merge \
      --patch='{"metadata":{"annotations":null},"data":'"$data"'}' >/dev/null
  done
}

# Each line has a name, and our annotation (k0sNode/labelsAndTaints.ts) if the node has it.
forget_nodes() {
  names=$(cat "$k0s_restored")
  nodes=$(
    kubectl get nodes \
      --output='jsonpath={range .items[*]}{.metadata.name}{"\t"}{'$K0S_MANAGED'}{"\n"}{end}'
  )
  printf '%s\n' "$nodes" | while IFS=$TAB read -r found managed; do
    case " $names " in *" $found "*) continue ;; esac
    [ -z "$managed" ] || kubectl delete node "$found" --ignore-not-found >/dev/null </dev/null
  done
}

# Revokes the kubeconfigs of the backup, unless the stack still uses their account. They may have
# been revoked since the backup. k0s-restore.sh has recorded the stack's account.
forget_kubeconfigs() {
  account=$(
    kubectl get serviceaccount "$K0S_ADMIN_ACCOUNT" --namespace=kube-system --ignore-not-found \
      --output='jsonpath={.metadata.uid}'
  )
  if [ -z "$account" ] || [ "$account" = "$(cat "$k0s_own/account" 2>/dev/null)" ]; then
    return 0
  fi
  kubectl delete serviceaccount "$K0S_ADMIN_ACCOUNT" --namespace=kube-system \
    --ignore-not-found >/dev/null
}

# forget_old_members: runs after each start of k0s, until k0s-restore-end.sh has run. p_seconds
forget_old_members() {
  is_restored || return 0
  await_k0s "the API answers" api_answers
  journal "removing what belongs to members of the cluster before the restore"
  forget_kubeconfigs
  forget_controllers
  forget_addresses
  forget_nodes
}
