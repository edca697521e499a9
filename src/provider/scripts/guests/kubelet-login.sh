# needs: k0s
# Lets a worker use the API with the rights of its kubelet.

use_kubelet_login() {
  # With a node-local load balancer, the server in kubelet.conf may be a dead controller.
  for KUBECONFIG in /run/k0s/nllb/kubeconfig.yaml /run/k0s/kubelet-direct.conf \
    "$k0s_data/kubelet.conf"; do
    if [ -e "$KUBECONFIG" ]; then break; fi
  done
  export KUBECONFIG
}

# as_kubelet SECONDS ARGUMENT...: runs kubectl. Fails while k0s is stopped, because a worker that
# was replaced must not speak for its successor.
as_kubelet() {
  use_kubelet_login
  seconds=$1
  shift
  [ -e "$KUBECONFIG" ] && systemctl is-active --quiet "$k0s_service" &&
    run_k0s "$seconds" kubectl "$@"
}

node_name() {
  uname -n | tr '[:upper:]' '[:lower:]'
}
