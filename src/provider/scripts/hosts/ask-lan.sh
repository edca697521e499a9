# needs: lib
# Asks the LAN who has an address. Needs only the programs of a plain NixOS.

# solicit INTERFACE SECONDS ADDRESS...: afterwards the table of neighbours has a MAC for exactly the
# addresses that answer now. A device that drops ping still answers the ARP request before it, which
# the kernel repeats each second. Cached answers are dropped first: their device may be gone.
solicit() {
  interface=$1 seconds=$2
  shift 2
  for address do
    {
      ip neighbour flush to "$address" dev "$interface" || true
      ping -n -q -c 1 -W "$seconds" -I "$interface" "$address" || true
    } >/dev/null 2>&1 </dev/null &
  done
  wait
}

# neighbour_mac INTERFACE ADDRESS: prints the MAC that has answered `solicit`, or nothing.
neighbour_mac() {
  ip neighbour show to "$2" dev "$1" nud reachable nud stale nud delay nud probe |
    awk '$2 == "lladdr" { print $3 }'
}

# ask_address ADDRESS: prints `used ADDRESS WHO` if it answers, as address-users.sh describes. The
# route decides where to ask: before its first switch, a host has no bridge.
ask_address() {
  route=" $(ip -o route get "$1" 2>/dev/null | tr -s '\\\t' '  ') "
  device=${route#* dev }
  device=${device%% *}
  case $route in
    ' local '*) printf 'used\t%s\thost\n' "$1" ;;
    *' via '*)
      if ping -n -q -c 1 -W 1 "$1" >/dev/null 2>&1; then printf 'used\t%s\trouted\n' "$1"; fi
      ;;
    *' dev '*)
      # Long enough for the answer to a second request.
      solicit "$device" 1.2 "$1"
      mac=$(neighbour_mac "$device" "$1")
      [ -z "$mac" ] || printf 'used\t%s\t%s\n' "$1" "$mac"
      ;;
  esac
}
