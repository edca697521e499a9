# needs: facts
# What the other jobs of a host do to the packets of VMs. Parsed by facts/firewall/.
probe_firewall() {
  if first_line /proc/sys/net/bridge/bridge-nf-call-iptables; then fact bridge-filter "$first"; fi
  ip -o -4 route show default table all 2>/dev/null | grep -o ' dev [^ ]*' | as_facts way-out
  # NixOS has only the program of its own firewall.
  iptables-save 2>/dev/null | as_facts iptables
  nft --json --terse list ruleset 2>/dev/null | as_facts nftables
  for family in 4 6; do
    ss "-$family" -Hlntup 2>/dev/null | as_facts "listener$TAB$family"
  done
}

# as_facts KIND: one fact for each line. The limits keep the answer of the probe within its own.
as_facts() {
  { head -c 500000 && echo; } | sed -n "s/$TAB/ /g; 1,5000s/^./$1$TAB&/p"
}
