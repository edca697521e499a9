# needs: k0s-operation
# Invalidates all join tokens that the provider has created for a member, including tokens from
# earlier runs. Other tokens have no label, and remain. To invalidate a token, this deletes its
# Secret, as k0s does.
# p_member p_seconds: limit until the API answers
delete_tokens() {
  run_k0s 60 kubectl delete secrets --namespace=kube-system --selector="$K0S_JOINS=$p_member"
}

lock 4 host
require_role controller
working
journal "invalidating the join token of $p_member"
await_k0s "the join token of $p_member is invalid" delete_tokens
finish
