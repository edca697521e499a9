# needs: network-rules
# What the NixOS module microvm-networks needs besides systemd-networkd. Runs on the host as root.
#   release PLAN   before networkd starts: removes what the previous plan had and this one has not.
#                  networkd itself leaves an interface that no longer has a unit as it is
#   apply PLAN     loads the rules, and sets what networkd cannot
#   reload PLAN    the same, unless the plan has new interfaces. An `apply` then follows
#   lock PLAN      before networkd starts: closes the networks to all that our rules have not seen
#   unlock         the new system has no locks
#   keep-routers   before IPv6 forwarding starts: keeps the routes from router advertisements
#   remove         the new system has no such networks
# The lines of a plan, which nixos/lib/networks.nix writes:
#   link NAME FORM    networkd creates this interface. With another FORM, it is created again
#   port NAME BRIDGE  this card is a port of the bridge
#   lan NAME          the bridge of the LAN exists. release-bridge.sh looks after it
#   mac BRIDGE CARD   the bridge takes the MAC of the card, and so its lease
#   enable SETTING    a file below /proc/sys that must be 1
#   rules FILE
#   lock SELECTOR     without our rules, the host forwards nothing there: `dst CIDR [dev BRIDGE]`
set -u
action=$1
plan=${2:-/dev/null}
LINKS_RECORD=/run/pulumi-microvm/network-links
LOCKS_RECORD=/run/pulumi-microvm/network-locks

master_of() {
  ip -o link show dev "$1" 2>/dev/null | sed -n 's/.* master \([^ ]*\) .*/\1/p'
}

# The provider removes VMs after the switch, and may log in to them first. The last one deletes the
# bridge: card.sh.
keeps_running_vms() {
  [ -n "$1" ] && ! grep -q "^link $1 " "$plan" &&
    ip -o link show master "$1" 2>/dev/null | grep -q '^[0-9]*: vn-' &&
    ip link set dev "$1" alias retired
}

release() {
  [ ! -e "$LINKS_RECORD" ] || grep -vxFf "$plan" "$LINKS_RECORD" | while read -r kind name form; do
    case $kind:$form in
      link:bridge) keeps_running_vms "$name" || ip link delete "$name" ;;
      link:vlan*) keeps_running_vms "$(master_of "$name")" || ip link delete "$name" ;;
      link:*) ip link delete "$name" ;;
      port:*) [ "$(master_of "$name")" != "$form" ] || ip link set dev "$name" nomaster ;;
    esac
  done
  grep -E '^(link|port) ' "$plan" >"$LINKS_RECORD"
  sed -n 's/^link \(.*\) bridge$/\1/p' "$plan" | while read -r name; do
    ip link set dev "$name" alias '' 2>/dev/null
  done
}

# It would keep the card, and the host's address and routes.
release_lan() {
  lan_record=/run/pulumi-microvm/bridge
  if [ ! -e "$lan_record" ] || grep -q '^lan ' "$plan"; then return 0; fi
  ip link delete "$(cat "$lan_record")" type bridge
  rm -f "$lan_record"
}

# networkd creates interfaces after it has reported its start.
await_link() {
  tries=0
  until ip link show dev "$1" >/dev/null 2>&1; do
    tries=$((tries + 1))
    [ "$tries" -lt 150 ] || return 1
    sleep 0.2
  done
}

take_mac() {
  await_link "$1" && await_link "$2" || return 1
  mac=$(ip -o link show dev "$2" | sed -n 's|.* link/ether \([^ ]*\) .*|\1|p')
  ip -o link show dev "$1" | grep -qF " link/ether $mac " || ip link set dev "$1" address "$mac"
}

# An IPsec policy is independent of nftables. Unlike a routing rule, no VPN can get ahead of it.
add_lock() {
  grep -qsxF "lock $1" "$LOCKS_RECORD" || echo "lock $1" >>"$LOCKS_RECORD"
  case $1 in *' dev '*) await_link "${1##* }" ;; esac
  lock_policies update "$1"
}

lock_addresses() {
  sed -n '/ dev /d; s/^lock //p' "$plan" | while read -r one; do add_lock "$one" || exit 1; done
}

# A bridge that remains for its VMs keeps its lock, which has no effect once the bridge is gone.
release_locks() {
  [ -e "$LOCKS_RECORD" ] || return 0
  grep -vxFf "$plan" "$LOCKS_RECORD" | while read -r _ one; do
    # `unlock` retires no bridge: the system of an older release may use it without locks.
    [ "$action" = unlock ] || keeps_running_vms "${one##* }"
    ip -o link show dev "${one##* }" 2>/dev/null | grep -q ' alias retired$' ||
      lock_policies delete "$one" 2>/dev/null || true
  done
}

# With forwarding, only the value 2 accepts advertisements. 0 stays: dhcpcd, NetworkManager and
# networkd set it, and read the advertisements themselves.
keep_routers() {
  for file in /proc/sys/net/ipv6/conf/*/accept_ra; do
    case $file in */all/* | */vn-*) continue ;; esac
    # An interface that forwards already has ignored advertisements, and must go on doing so.
    if read -r value <"${file%/*}/forwarding" && [ "$value" != 0 ]; then continue; fi
    if read -r value <"$file" && [ "$value" = 1 ]; then echo 2 >"$file"; fi
  done
}

enable_setting() {
  case $1 in
    net/ipv6/conf/all/forwarding) keep_routers ;;
    */conf/all/*) ;;
    */conf/*)
      interface=${1#*/conf/}
      await_link "${interface%/*}"
      ;;
  esac
  # A second write would reset the settings of each interface.
  [ "$(cat "/proc/sys/$1")" = 1 ] || echo 1 >"/proc/sys/$1"
}

apply() {
  code=0
  cat "$plan" >"$PLAN_RECORD"
  rm -f "$RULES_RECORD"
  release_locks
  while read -r kind first second; do
    case $kind in
      # Without them, the host must not forward.
      rules) nft -f "$first" && rules_digest >"$RULES_RECORD" || return 1 ;;
      lock) add_lock "$first $second" || code=1 ;;
      enable) enable_setting "$first" || code=1 ;;
      mac) take_mac "$first" "$second" || code=1 ;;
    esac
  done <"$plan"
  return "$code"
}

# NixOS reloads units before it restarts networkd, so new interfaces cannot appear during a reload.
awaits_networkd() {
  known=$(cat "$PLAN_RECORD" 2>/dev/null) || return 1
  grep -E '^(link|lan) ' "$plan" | grep -qvxF "$known"
}

umask 077
mkdir -p /run/pulumi-microvm
case $action in
  release)
    release
    release_lan
    ;;
  apply) apply ;;
  reload) awaits_networkd || apply ;;
  lock) lock_addresses ;;
  unlock) release_locks ;;
  keep-routers) keep_routers ;;
  remove)
    release
    # shellcheck disable=SC2086
    nft delete table $RULES_TABLE
    rm -f "$RULES_RECORD" "$PLAN_RECORD"
    ;;
esac
