# needs: pod-firewall
# ExecStartPost of microvm@NAME on the host. Sets the pod firewall at each start of the VM, also if
# the provider did not start it. The guest is still booting then. $1: NAME
p_nonce=firewall-at-start
p_operation=$p_nonce
p_name=$1
[ -e "$STATE/closed/$p_name" ] || exit 0

# A VMM may create its taps itself.
for tap in $(vm_taps current); do
  for _ in $(seq 120); do
    if ip -o link show dev "$tap" >/dev/null 2>&1; then continue 2; fi
    sleep 0.25
  done
  fail operation "the pod firewall was not set on $tap of VM $p_name: that tap does not exist" \
    "Check why it is missing: journalctl -u microvm-tap-interfaces@$p_name -u microvm@$p_name"
done
close_taps current
