# needs: k0s
# The owner of the cluster, in the ConfigMap pulumi-microvm in kube-system. Each backup of the
# cluster contains it, and other stacks can read it on every controller.
K0S_OWNER=pulumi-microvm
K0S_OWNER_LINE='{.data.stack}{"\t"}{.data.project}'

# refuse_other_owner: fails if `owner` is not this stack. p_stack p_project p_cluster
refuse_other_owner() {
  [ "$owner" = "$p_stack$TAB$p_project" ] || fail owned \
    "the cluster $p_cluster belongs to the stack ${owner%%"$TAB"*} of ${owner#*"$TAB"}" \
    "If the stack was renamed, or does not exist any more, delete the ConfigMap $K0S_OWNER in the \
namespace kube-system. Otherwise destroy the cluster in that stack first."
}

# read_owner: sets `owner` to STACK<TAB>PROJECT, or to nothing if there is none. Returns false if
# the API does not answer.
read_owner() {
  owner=$(
    run_k0s 30 kubectl get configmap "$K0S_OWNER" --namespace=kube-system --ignore-not-found \
      --output="jsonpath=$K0S_OWNER_LINE"
  )
}
