#!/bin/bash
# "A pod on the IoT VLAN" of docs/apps.md. This machine is the host, and `kw1` a worker in its LAN.
# A process there stands for the pod with hostNetwork. `lamp` is a device on an untagged port of the
# VLAN 30 of `switch`, which sends that VLAN to the host with a tag.
# shellcheck source=tests/lab/networks/vlans/places.sh
. /scenario/places.sh

mdns() {
  inside "$1" env PYTHONPATH=/zeroconf PYTHONPYCACHEPREFIX=/tmp/python \
    python3 /scenario/mdns.py "${@:2}"
}

# finds PLACE OWN_ADDRESS NAME ANSWER: on a busy machine, an answer can take long.
finds() {
  local seconds=240
  [ "$4" != nothing ] || seconds=5
  [ "$(mdns "$1" ask "$2" "$3" "$seconds" 2>>/tmp/ask.log)" = "$4" ]
}

# offer PLACE OWN_ADDRESS NAME: returns after the announcements, so only a query can find it.
offer() {
  mdns "$1" offer "$2" "$3" >"/tmp/offer-$3.log" 2>&1 &
  eventually grep -qx offered "/tmp/offer-$3.log"
}

connects() { inside "$1" nc -z -w 2 "$2" "$3"; }

make_places switch kw1 lamp
ip link add eno1 type veth peer name trunk netns "${holder[switch]}"
ip link add "$(cat /scenario/plain/kw1/tap)" type veth peer name host0 netns "${holder[kw1]}"
inside switch ip -batch - <<LINKS || failed "the switch"
link set trunk up
address add 198.18.0.1/24 dev trunk
link add devices up type bridge mcast_snooping 0
link add link trunk name tagged up master devices type vlan id 30
link add untagged up master devices type veth peer name eth0 netns ${holder[lamp]}
LINKS
# The lamp takes the worker for its router.
inside lamp ip -batch - <<'LINKS' || failed "the lamp"
link set lo up
link set eth0 up
address add 198.19.30.50/24 dev eth0
route add default via 198.19.30.31
LINKS
inside switch ip route add 198.19.30.0/24 via 198.18.0.31
inside kw1 ip link set lo up
inside kw1 sysctl -q -p /scenario/plain/kw1/files/sysctl.d/60-nixos.conf
inside kw1 nc -lk 8123 &
inside lamp nc -lk 80 &
offer lamp 198.19.30.50 lamp

echo "scenario: the host snoops multicast, and has br_netfilter and its firewall"
start_networkd host /scenario/plain/etc/systemd/network
eventually reaches switch 198.18.0.12
ip link set br0 type bridge mcast_snooping 1 mcast_query_response_interval 100 || failed "snooping"
ip link set br0 type bridge mcast_querier 1 || failed "the querier"
modprobe -d /usr/local/lib/pulumi-microvm-lab/qemu br_netfilter || failed "br_netfilter"
bash -e /scenario/plain/firewall || failed "the firewall"

echo "scenario: without the module, the worker finds no device"
start_networkd kw1 /scenario/plain/kw1/network/systemd/network
eventually reaches kw1 198.18.0.1
finds kw1 198.18.0.31 lamp nothing || failed "mDNS without the VLAN"

echo "scenario: without its rules, a device reaches the worker and the LAN"
start_networkd kw1 /scenario/iot/kw1/network/systemd/network
eventually connects lamp 198.19.30.31 8123
eventually connects lamp 198.18.0.31 8123
eventually reaches lamp 198.18.0.1

echo "scenario: with them, it reaches neither"
inside kw1 nft -f /scenario/iot/kw1/tables || failed "the rules"
never connects lamp 198.19.30.31 8123
never connects lamp 198.18.0.31 8123
never reaches lamp 198.18.0.1
eventually connects switch 198.18.0.31 8123
eventually connects kw1 198.19.30.50 80
eventually reaches kw1 198.19.30.50
[ -z "$(inside kw1 ip -6 address show dev iot)" ] || failed "IPv6 in the VLAN"

echo "scenario: mDNS works in both directions, but only on the adapter iot"
finds kw1 198.19.30.31 lamp 198.19.30.50 || failed "mDNS from the worker"
finds kw1 198.18.0.31 lamp nothing || failed "mDNS on the adapter of the LAN"
offer kw1 198.19.30.31 home
finds lamp 198.19.30.50 home 198.19.30.31 || failed "mDNS from the lamp"

echo "scenario: the further rule opens the port of the app"
inside kw1 nft flush ruleset
inside kw1 nft -f /scenario/opened/kw1/tables || failed "the rules"
eventually connects lamp 198.19.30.31 8123

echo "scenario: a network of the host in the same VLAN takes the packets"
switch_to rival || failed "the switch"
eventually has_master eno1.30 br-servers
eventually reaches kw1 198.18.0.1
finds kw1 198.19.30.31 lamp nothing || failed "mDNS beside a VLAN of the host"
echo "scenario: passed"
