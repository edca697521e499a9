# needs: lib
# The rule of the pod firewall: a tap drops the packets to some networks, before its VM gets them.
# In the worker, Cilium would come before any rule. Limits: docs/security.md#pods-and-the-lan.
# $STATE/closed/NAME has the networks of a VM, in one line.
#
# The rule is a filter of tc. It lasts as long as its tap, whatever the host's firewall flushes.

# The priority of our filters. Those of others stay.
POD_RULE=7480

# rule_cookie NETWORKS: prints the mark that each filter for these networks has.
rule_cookie() {
  printf '%s' "$1" | sha256sum | cut -c 1-32
}

# has_pod_rule TAP NETWORKS: also false if the rule cannot be read.
has_pod_rule() {
  filters=$(tc filter show dev "$1" egress pref "$POD_RULE" 2>/dev/null) || return 1
  marked=$(printf '%s\n' "$filters" | grep -c "cookie $(rule_cookie "$2")") || return 1
  [ "$marked" -eq "$(printf '%s\n' "$2" | wc -w)" ]
}

# put_pod_rule TAP NETWORKS: without networks, removes the rule.
put_pod_rule() {
  filters=$(tc filter show dev "$1" egress pref "$POD_RULE") || return 1
  [ -z "$filters" ] || tc filter delete dev "$1" egress pref "$POD_RULE" || return 1
  [ -n "$2" ] || return 0
  tc qdisc replace dev "$1" clsact || return 1
  for closed in $2; do
    case $closed in *:*) family=ip6 ethertype=0x86dd ;; *) family=ip ethertype=0x0800 ;; esac
    # `protocol ip` would miss a frame with a VLAN tag. Not each kernel has the action `drop`, but
    # the loopback device discards a frame for another MAC.
    tc filter add dev "$1" egress pref "$POD_RULE" protocol all u32 \
      match u16 "$ethertype" 0xffff at -2 match "$family" dst "$closed" \
      action mirred egress redirect dev lo cookie "$(rule_cookie "$2")" || return 1
  done
}
