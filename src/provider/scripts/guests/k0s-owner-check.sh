# needs: k0s-owner
# Fails if the cluster belongs to another stack, as its API records it. Changes nothing.
# p_cluster p_stack p_project
read_parameters
require_k0s
read_owner || fail operation "the owner of the cluster could not be read from its API"
[ -z "$owner" ] || refuse_other_owner
finish
