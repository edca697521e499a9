# needs: facts k0s
# Creates a join token on a controller, and prints it. The token is secret, so only the provider
# gets the output, and no file of an operation contains it. If the connection is lost, the token
# expires by itself. Its Secret gets a label with the member, so that k0s-token-invalidate.sh can
# find it.
# p_role p_expiry p_member
read_parameters
require_k0s
token=$(run_k0s 60 token create --data-dir="$k0s_data" --role="$p_role" --expiry="$p_expiry") ||
  fail operation "k0s could not create a join token"
# The id is not secret.
id=$(
  printf '%s' "$token" | base64 -d | gzip -dc |
    sed -n 's/^ *token: *"\{0,1\}\([a-z0-9]\{6\}\)\..*/\1/p'
)
run_k0s 60 kubectl label secret "bootstrap-token-$id" --namespace=kube-system \
  "$K0S_JOINS=$p_member" >/dev/null || fail operation "the join token could not be labelled"
fact token "$token"
finish
