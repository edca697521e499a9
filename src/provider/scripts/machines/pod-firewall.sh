# needs: pod-rule tap
# Keeps the rule of pod-rule.sh on all taps of the VM p_name.

closed_networks() {
  [ ! -e "$STATE/closed/$p_name" ] || cat "$STATE/closed/$p_name"
}

# record_closed_networks NETWORKS: before a start, so that the VM's unit finds them. Only the record
# tells that a tap may have a rule, so it goes last.
record_closed_networks() {
  [ "$(closed_networks)" != "$1" ] || return 0
  if [ -z "$1" ]; then
    for tap in $(vm_taps); do set_pod_rule "$tap" ''; done
    remove_files "$STATE/closed/$p_name"
  else
    mkdir -p "$STATE/closed"
    write_file "$STATE/closed/$p_name" 0644 "$1"
  fi
}

# close_taps LINK: gives the recorded rule to the taps of the runner that this link names.
close_taps() {
  networks=$(closed_networks)
  [ -n "$networks" ] || return 0
  for tap in $(vm_taps "$1"); do
    has_pod_rule "$tap" "$networks" || set_pod_rule "$tap" "$networks"
  done
}

# set_pod_rule TAP NETWORKS: skips a missing tap. A restart of the VM creates it.
set_pod_rule() {
  ip -o link show dev "$1" >/dev/null 2>&1 || return 0
  journal "setting the pod firewall on $1 of $p_name: ${2:-off}"
  printed=$(put_pod_rule "$1" "$2" 2>&1) ||
    fail operation "the pod firewall was not set on $1 of VM $p_name: $printed" \
      "Let the host load the kernel modules sch_ingress, cls_u32 and act_mirred, or set \
cluster.podFirewall: false."
}
