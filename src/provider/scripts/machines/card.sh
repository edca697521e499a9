# Connects the tap of a VM to a named network. The runner of the VM contains this code, so that a VM
# needs no switch of the host. A change of the code therefore restarts these VMs.

# join_network TAP NETWORK BRIDGE ADDRESS...: BRIDGE is `-` for a routed VM. The host gets a route
# to each ADDRESS. The alias of the tap keeps the arguments, for probes and for a repair.
join_network() {
  tap=$1 network=$2 device=$3
  shift 3
  ip link set dev "$tap" alias "network $network $device $*" || return 1
  if [ "$device" = - ]; then
    device=$tap
    ip link set dev "$tap" nomaster up || return 1
    # The gateways of the VM. With this scope, the host sends from its own address.
    ip address replace 169.254.0.1/32 dev "$tap" scope host || return 1
    case $* in *:*) ip address replace fe80::1/64 dev "$tap" nodad || return 1 ;; esac
  else
    await_bridge "$device"
    ip link set dev "$tap" master "$device" up || return 1
  fi
  for address do
    # systemd-networkd leaves routes of this protocol alone.
    ip route replace "$address" dev "$device" proto kernel || return 1
  done
}

# When the host boots, a VM can start before its bridge is up.
await_bridge() {
  tries=0
  while [ -z "$(ip -o link show dev "$1" up 2>/dev/null)" ] && [ "$tries" -lt 150 ]; do
    tries=$((tries + 1))
    sleep 0.2
  done
}

# leave_network: takes the same arguments. Deletes a bridge that only remained for its VMs.
leave_network() {
  tap=$1 device=$3
  shift 3
  [ "$device" != - ] || return 0
  for address do ip route delete "$address" dev "$device" proto kernel 2>/dev/null; done
  ip -o link show dev "$device" 2>/dev/null | grep -q ' alias retired$' || return 0
  ports=$(ip -o link show master "$device" | grep -v "^[0-9]*: ${tap}[:@]")
  case $ports in *': vn-'*) return 0 ;; esac
  for vlan in $(ip -o link show master "$device" type vlan | sed 's/^[0-9]*: \([^:@]*\).*/\1/'); do
    ip link delete "$vlan"
  done
  ip link delete "$device"
}
