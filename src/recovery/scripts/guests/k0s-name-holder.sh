# needs: k0s kubelet-login
# ExecStart of k0s-name-holder.service on each worker. If a recovery has made this VM, it writes its
# generation and the ID of its kubelet's certificate on its Node. From then on, the API refuses the
# kubelet of the VM that it has replaced: recovery/provider/nameHolder.ts.
#
# The worker does that itself, because its kubelet renews the certificate while no command runs.
GENERATION_FILE=/etc/pulumi-microvm/generation
CREDENTIAL_ID='.status.userInfo.extra.authentication\.kubernetes\.io/credential-id[0]'
CACHE=--cache-dir=$RUN/name-holder

# hold_name GENERATION: the API refuses it if the Node has a higher one.
hold_name() {
  login=$(as_kubelet 20 "$CACHE" auth whoami \
    --output="jsonpath={.status.userInfo.username} {$CREDENTIAL_ID}") || return
  node=${login% *}
  credential=${login#* }
  [ -n "$credential" ] || return
  as_kubelet 20 "$CACHE" patch node "${node#system:node:}" --type=merge --patch="{\"metadata\":{
    \"labels\":{\"pulumi-microvm/generation\":\"$1\"},
    \"annotations\":{\"pulumi-microvm/kubelet\":\"$credential\"}}}" >/dev/null
}

# It writes at once after a renewal, and each minute, because a restore takes the Node back. It
# never ends, because a unit that restarts would fail a live switch.
held=''
while :; do
  generation=$(sed -n 's/^generation \([1-9][0-9]*\)$/\1/p' "$GENERATION_FILE" 2>/dev/null) || true
  if [ -n "$generation" ] && find_k0s && [ -e "$k0s_data/kubelet.conf" ]; then
    certificate=$(readlink "$k0s_data/kubelet/pki/kubelet-client-current.pem") || true
    wanted="$generation $certificate $(($(date +%s) / 60))"
    if [ "$wanted" != "$held" ] && hold_name "$generation"; then held=$wanted; fi
  fi
  sleep 5
done
