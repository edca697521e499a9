# needs: lib card
# The taps of a running VM. With the module microvm-bridge, systemd-networkd connects a tap when it
# is created. If somebody removes the tap from the bridge, networkd does not connect it again.
# p_bridge: the bridge of the VM's own tap, or empty

# vm_taps [LINK]: the taps of a runner, by default the one that the VM was started with. User
# microvm owns the links in the directory of the VM, so only a runner of the Nix store is read.
# shellcheck disable=SC2120 # pod-firewall.sh passes a link
vm_taps() {
  runner=$(readlink -f "$MICROVMS/$p_name/${1:-booted}" || true)
  case $runner in
    /nix/store/*) cat "$runner/share/microvm/tap-interfaces" 2>/dev/null || true ;;
  esac
}

# module_tap: prints the name of the tap that nixos/modules/microvm gives the VM.
module_tap() {
  own=vm-$p_name
  if [ "${#own}" -gt 15 ]; then own=vm-$(printf %s "$p_name" | sha256sum | cut -c 1-12); fi
  printf '%s\n' "$own"
}

# own_tap: prints the tap that is connected to the bridge of the site: as nixos/modules/microvm
# calls it, otherwise the first. The user's own modules manage the others.
own_tap() {
  own=$(module_tap)
  # Interface names contain no white space.
  # shellcheck disable=SC2046
  set -- $(vm_taps)
  for tap in "$@"; do
    case $tap in "$own" | "vn-${own#vm-}") set -- "$tap" ;; esac
  done
  printf '%s\n' "${1:-}"
}

# reconnect_tap: skips a missing tap. A restart of the VM creates it.
reconnect_tap() {
  tap=$(own_tap)
  case $tap in '' | *[!A-Za-z0-9._-]* | -*) return 0 ;; esac
  link=$(ip -o link show dev "$tap" 2>/dev/null) || return 0
  case $tap:$link in
    vn-*' alias network '*) rejoin_network "$tap" "${link##* alias network }" ;;
    *) connect_tap "$tap" ;;
  esac
}

# rejoin_network TAP WORDS: connects the tap as at the start of its VM.
rejoin_network() {
  journal "connecting $1 of $p_name to the network ${2%% *}"
  # Only root can write the words.
  # shellcheck disable=SC2086
  printed=$(join_network "$1" $2 2>&1) ||
    fail operation "$1 of VM $p_name was not connected to ${2%% *}: $(one_line "$printed")" \
      "Check the interfaces of the host: ip address"
  # As nixos/lib/card.nix does for a nat network. Only there the words end with a locked bridge.
  if grep -qs "^lock .* dev ${2##* }\$" /run/pulumi-microvm/network-plan; then
    ip link set dev "$1" type bridge_slave hairpin on
  fi
}

# connect_new_tap: after a start, connects the VM's tap to p_bridge. If the host has connected it to
# another bridge, moves it only if no tap of the VM is on p_bridge.
connect_new_tap() {
  [ -n "$p_bridge" ] || return 0
  tap=$(module_tap)
  case $(ip -o link show dev "$tap" 2>/dev/null || true) in
    '' | *" master $p_bridge "*) ;;
    *' master '*) if ! has_tap_on_bridge; then connect_tap "$tap"; fi ;;
    *) connect_tap "$tap" ;;
  esac
}

has_tap_on_bridge() {
  for port in $(vm_taps); do
    case $(ip -o link show dev "$port" 2>/dev/null || true) in
      *" master $p_bridge "*) return 0 ;;
    esac
  done
  return 1
}

connect_tap() {
  journal "connecting $1 of $p_name to $p_bridge"
  printed=$(ip link set dev "$1" master "$p_bridge" up 2>&1) ||
    fail operation "$1 of VM $p_name was not connected to $p_bridge: $(one_line "$printed")" \
      "Check the bridge: ip link show dev $p_bridge"
}
