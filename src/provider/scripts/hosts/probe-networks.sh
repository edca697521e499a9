# needs: facts network-rules probe-firewall
# The facts of named networks, for probe.sh, which has set `links`. Parsed by facts/networkFacts.ts.
probe_networks() {
  ask ip -o address show || return 0
  printf '%s\n' "$answer" | while read -r _ device _ cidr _; do
    # The other address of a peer follows one without a prefix length.
    case $cidr in */*) fact address "$device" "$cidr" ;; esac
  done
  if first_line /etc/microvm-networks.json; then
    fact networks "$first"
    probe_settings
  fi
  [ -z "$answer" ] || probe_firewall
  case $links in *' vn-'*) probe_joined_taps ;; esac
}

probe_settings() {
  if first_line /proc/sys/net/ipv6/conf/all/forwarding; then fact ipv6-forwarding "$first"; fi
  if ! first_line "$RULES_RECORD" || [ "$first" != "$(rules_digest)" ]; then
    fact network-lost rules
  fi
  [ -f "$PLAN_RECORD" ] || return 0
  while read -r kind setting; do
    if [ "$kind" = lock ] && ! lock_policies get "$setting" >/dev/null 2>&1; then
      fact network-lost locks
    fi
    if [ "$kind" = enable ] && first_line "/proc/sys/$setting" && [ "$first" != 1 ]; then
      fact network-lost settings
    fi
  done <"$PLAN_RECORD"
}

# card.sh writes the alias of a tap, and gives its routes this protocol.
probe_joined_taps() {
  ip -o link show |
    sed -En "s/^[0-9]+: (vn-[^:@ ]+).* alias network ([a-z][^$TAB]*)\$/joined$TAB\1$TAB\2/p"
  for family in -4 -6; do
    ip -o "$family" route show proto kernel | while read -r destination word device _; do
      case $destination:$word in */*) ;; *:dev) fact route "$destination" "$device" ;; esac
    done
  done
}
