# needs: facts k0s
# Prints the members of etcd that this controller has recorded. Without a quorum, k0s does not
# answer, and etcd answers only on its peer port. That port offers HTTP/2, but does not support it.
# k0s restarts etcd from time to time. Changes nothing. p_address: the address of this controller
read_parameters
require_k0s
members=$(
  curl --silent --fail --http1.1 --max-time 5 --retry 30 --retry-delay 1 --retry-connrefused \
    --noproxy '*' --cacert "$k0s_data/pki/etcd/ca.crt" --cert "$k0s_data/pki/etcd/peer.crt" \
    --key "$k0s_data/pki/etcd/peer.key" "https://$p_address:2380/members"
) || fail operation "etcd did not list its members"
fact peers "$members"
finish
