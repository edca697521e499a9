# needs: ask-lan generation
# The unit pulumi-microvm-autostart. Starts each VM that has a mark in $STATE/autostart, unless its
# address is in use.
#
# An example: hv2 was lost, and a recovery has made kw2 again on hv1, with the generation 1.
# - hv2 boots again. The address of its kw2 answers, and tells the generation 1. The old kw2 has 0,
#   so it is held back. Its mark keeps that: it also stays off if the new kw2 is down at a later
#   boot. Only microvm-apply.sh ends this.
# - Or hv2 comes back after a power cut, before hv1. Nothing answers, so the old kw2 starts. hv1
#   then finds the generation 0 at the address, and starts its kw2 nevertheless. The cluster refuses
#   the old kubelet: k0s-name-holder.sh.
#
# Only an answer holds a VM back. If a question fails, the VM starts.
p_nonce=autostart
p_operation=$p_nonce

# record_text VM KEY: prints a text of the VM's record, also from its card.
record_text() {
  sed -n "s/.*\"$2\":\"\([^\"]*\)\".*/\1/p" "$STATE/vms/$1.json" 2>/dev/null || true
}

# await COMMAND...: tries a command 30 times, 2 s apart, until it succeeds.
await() {
  for _ in $(seq 30); do
    if "$@"; then return 0; fi
    sleep 2
  done
  return 1
}

# The host counts as online before its cable has a link, and a switch can take another 30 s to
# forward frames. Until then, each address seems to be free.
lan_is_up() {
  route=$(ip -4 route show default | head -n 1)
  gateway=$(printf '%s\n' "$route" | sed -n 's/.* via \([0-9.]*\) .*/\1/p')
  device=$(printf '%s\n' "$route" | sed -n 's/.* dev \([^ ]*\).*/\1/p')
  [ -n "$gateway" ] || return 0
  # The router can be one of the VMs that wait here.
  if grep -Fqs "\"address\":\"$gateway\"" "$STATE"/vms/*.json; then return 0; fi
  solicit "$device" 1 "$gateway"
  [ -n "$(neighbour_mac "$device" "$gateway")" ]
}

# has_link ADDRESS: false while the interface that leads there has no link.
has_link() {
  device=$(ip -o route get "$1" 2>/dev/null | sed -n 's/.* dev \([^ ]*\).*/\1/p')
  [ -z "$device" ] || ! ip -o link show dev "$device" | grep -q NO-CARRIER
}

# The host may have no address in a named network. The start of the VM adds the same route: card.sh.
route_to_network() {
  case $address in *:*) return 0 ;; esac
  bridge_name=$(record_text "$1" bridge)
  [ -z "$bridge_name" ] || ip route replace "$address" dev "$bridge_name" proto kernel 2>/dev/null
}

tells_generation() {
  rival=$(ask_generation "$address")
  [ -n "$rival" ]
}

# find_rival VM: true if another machine has the VM's address, and a better or equal right to it.
# Sets `address`, and `rival` to the generation of that machine, or to nothing if it tells none.
find_rival() {
  address=$(record_text "$1" address)
  # Only VMs of this host are in a nat network.
  if [ -z "$address" ] || [ "$(record_text "$1" kind)" = nat ]; then return 1; fi
  await route_to_network "$1" && await has_link "$address" || return 1
  [ -n "$(ask_address "$address")" ] || return 1
  if ping -n -q -c 1 -w 3 "$address" >/dev/null 2>&1; then
    # A guest that boots answers ping before its sshd runs.
    await tells_generation || true
  else
    # A router with proxy ARP answers for free addresses too, but only to ARP.
    tells_generation || return 1
  fi
  own=$(recorded_generation "$1")
  if [ "${rival:-$own}" -ne "$own" ]; then
    [ "$rival" -gt "$own" ]
  else
    # The record has this key only for `checks.address: warn` or `off`.
    [ -z "$(record_text "$1" addressCheck)" ]
  fi
}

# start_or_hold_back VM
start_or_hold_back() {
  mark=$STATE/autostart/$1
  unit=microvm@$1.service
  if grep -qx held-back "$mark"; then
    journal "not starting $1: another machine had its address at an earlier boot"
    return 0
  fi
  is_in_use=no
  if find_rival "$1"; then is_in_use=yes; fi
  # An `up` may have stopped the VM in the meantime, or started it. Then the answer was its own.
  exec 5>>"$RUN/locks/vm.$1"
  flock -s 5
  if [ ! -e "$mark" ] || systemctl -q is-active "$unit"; then return 0; fi
  if [ "$is_in_use" = no ]; then
    systemctl start --no-block "$unit"
    return 0
  fi
  journal "not starting $1: another machine has its address $address${rival:+ (generation $rival)}"
  write_file "$mark" 0644 held-back
  sync "$STATE/autostart"
}

set -- "$STATE"/autostart/*
[ -e "$1" ] || exit 0
mkdir -p "$RUN/locks"
await lan_is_up || journal "the gateway does not answer: an address in use may seem free" || true
for file do
  [ -f "$file" ] || continue
  name=${file##*/}
  case $name in
    [!a-z]* | *[!a-z0-9-]*) echo "ignored, not a VM name: $name" >&2 ;;
    # Side by side: one VM that waits must not delay the others.
    *) start_or_hold_back "$name" </dev/null & ;;
  esac
done
wait
