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
