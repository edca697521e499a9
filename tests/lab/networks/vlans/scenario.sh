#!/bin/bash
# This machine is the host. Its cards eno1 to eno3 lead to the namespace `switch`, which is the
# router of the LAN and of the VLANs 20 and 30. The namespace `web` is a VM in the VLAN 20.
# shellcheck source=tests/lab/networks/vlans/places.sh
. /scenario/places.sh

# start_vm SYSTEM NAME
start_vm() {
  ip link add "$(cat "/scenario/$1/$2/tap")" up type veth peer name host0 netns "${holder[$2]}"
  sh -e "/scenario/$1/$2/tapUp" || failed "tap-up of $2"
  mkdir "/tmp/$2-units"
  cp "/scenario/$1/$2/unit" "/tmp/$2-units/10-site.network"
  start_networkd "$2" "/tmp/$2-units"
}

make_places switch web old app
for number in 1 2 3; do
  ip link add "eno$number" type veth peer name "port$number" netns "${holder[switch]}"
done
inside switch ip -batch - <<'LINKS' || failed "the switch"
link add lacp up type bond mode 802.3ad miimon 100 lacp_rate fast
link set port1 master lacp
link set port2 master lacp
link add lan up type bridge
link set lacp master lan
address add 198.18.0.1/24 dev lan
link add link lan name vlan20 up type vlan id 20
address add 198.19.20.1/24 dev vlan20
address add fe80::1/64 dev vlan20 nodad
address add 2001:2:0:99::1/128 dev vlan20 nodad
route add 2001:2:0:20::/64 dev vlan20
link add link lan name vlan30 up type vlan id 30
link set port3 up
address add 198.19.2.1/24 dev port3
LINKS

echo "scenario: the LAN and a VLAN on a bond with LACP"
switch_to first || failed "the switch"
start_vm first web
eventually reaches switch 198.18.0.12
eventually reaches web 198.19.20.1
eventually reaches web 2001:2:0:99::1

echo "scenario: the host reaches its VM without an address in the VLAN, and is closed there"
eventually reaches host 198.19.20.30
never reaches web "$(ip -o -4 address show dev br-servers | sed 's/.* inet \([^/]*\).*/\1/')"
ip route get 198.19.20.1 | grep -q 'via 198.18.0.1' || failed "the route to the rest of the VLAN"
inside switch ip route add 198.19.20.30 via 198.18.0.12 dev lan
echo 1 >/proc/sys/net/ipv4/conf/all/forwarding
never reaches switch 198.19.20.30
inside switch ip route delete 198.19.20.30
eventually reaches switch 198.19.20.30

# shellcheck source=tests/lab/networks/vlans/other-jobs.sh
. /scenario/other-jobs.sh

echo "scenario: another VLAN, another mode of the bond, and a second card"
inside switch ip -batch - <<'LINKS' || failed "the switch"
link delete lacp
link set port1 master lan up
link set port2 master lan up
link delete vlan20
address add 198.19.20.1/24 dev vlan30
LINKS
run_unit second microvm-networks Reload || failed "the reload before the restart of networkd"
switch_to second || failed "the switch"
eventually reaches web 198.19.20.1
eventually reaches host 198.19.20.30
eventually reaches switch 198.19.2.12
never ip link show bond0.20
# The nat network has left the site, and its VM still runs.
eventually reaches host 198.19.1.21
never delivers switch app 198.19.1.21
for card in 1 2; do
  inside switch ip link set "port$card" down
  eventually reaches switch 198.18.0.12
  inside switch ip link set "port$card" up
done

echo "scenario: DHCP for the MAC of the card; the VLAN stays until its VM has stopped"
mkdir /tmp/switch-units
printf '%s\n' '[Match]' Name=lan '[Network]' Address=198.18.0.1/24 DHCPServer=yes \
  '[DHCPServer]' PersistLeases=no >/tmp/switch-units/lan.network
start_networkd switch /tmp/switch-units
switch_to third || failed "the switch"
has_lease() { ip -o -4 address show dev br0 | grep -q dynamic; }
eventually has_lease
mac_of() { ip -o link show dev "$1" | sed 's|.* link/ether \([^ ]*\).*|\1|'; }
[ "$(mac_of br0)" = "$(mac_of eno1)" ] || failed "the MAC of the bridge"
eventually reaches host 198.18.0.1
never ip link show bond0
never ip link show br-second
has_master vn-web br-servers || failed "the bridge of the running VM"
eventually reaches host 198.19.20.30
sh /scenario/first/web/tapDown
never ip link show br-servers
echo "scenario: passed"
