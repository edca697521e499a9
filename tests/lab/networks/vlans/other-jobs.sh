#!/bin/bash
# A part of scenario.sh. As with Docker, the host forwards and has br_netfilter. `old` is a VM in
# the LAN, and `app` one behind NAT.

echoes() { inside "$1" nstat -asz IcmpInEchos Icmp6InEchos; }

# delivers FROM TO WORD...: whether a ping arrives, even if its answer does not.
delivers() {
  local before
  before=$(echoes "$2")
  inside "$1" ping -c 1 -W 0.5 "${@:3}"
  [ "$(echoes "$2")" != "$before" ]
}

expect_closed() {
  never delivers switch app 198.19.1.21
  never delivers switch app 2001:2:0:1::21
}

has_router() { ip -6 route show default dev "$1" | grep -q 'proto ra'; }

echo "scenario: nft fails when a nat network starts"
modprobe -d /usr/local/lib/pulumi-microvm-lab/qemu br_netfilter || failed "br_netfilter"
mkdir /tmp/broken /tmp/router-units
ln -s /usr/bin/false /tmp/broken/nft
PATH=/tmp/broken:$PATH never switch_to busy
start_vm busy old
start_vm busy app
inside app nc -lk 8080 &
inside switch ip -batch - <<'LINKS' || failed "the switch"
address add 2001:2::1/64 dev lan nodad
address add 198.19.1.99/32 dev lan
route add 198.19.1.0/24 via 198.18.0.12 src 198.18.0.1
route add 2001:2:0:1::/64 via 2001:2::12
LINKS
eventually delivers host app 198.19.1.21
eventually reaches switch 198.18.0.12
never delivers switch app 198.19.1.21

echo "scenario: IPv6 forwarding keeps the route from a router advertisement"
printf '%s\n' '[Match]' Name=port3 '[Network]' IPv6SendRA=yes KeepConfiguration=yes \
  >/tmp/router-units/port3.network
start_networkd switch /tmp/router-units
ip link set eno3 up
eventually has_router eno3
run_unit busy microvm-networks Reload || failed "the rules"
grep -qx 1 /proc/sys/net/ipv6/conf/all/forwarding || failed "IPv6 forwarding"
has_router eno3 || failed "the route from the advertisement"
ip link set eno3 down

for system in busy nftables; do
  echo "scenario: bridged packets pass the firewall of the system $system"
  bash -e "/scenario/$system/firewall" || failed "the firewall"
  eventually reaches web 198.19.20.1
  eventually reaches web 2001:2:0:99::1
  eventually inside old nc -z -w 2 198.18.0.12 8080
  eventually reaches old 198.18.0.1
  eventually reaches app 198.18.0.1
  eventually reaches app 2001:2::1
  eventually inside app nc -z -w 2 198.18.0.12 8080
  expect_closed
  # The filter still drops a wrong source, for the host and for what it routes.
  never delivers switch host -I 198.19.1.99 198.18.0.12
  inside app ip address replace 198.19.7.7/32 dev host0
  never delivers app switch -I 198.19.7.7 198.18.0.1

  echo "scenario: the networks stay closed without any rules"
  nft flush ruleset
  expect_closed
  inside switch ip route add 198.19.20.30 via 198.18.0.12 dev lan
  never delivers switch web 198.19.20.30
  inside switch ip route delete 198.19.20.30
  eventually delivers app switch -I 198.19.7.7 198.18.0.1
  [ "$system" = nftables ] || run_unit busy microvm-networks Reload || failed "the rules"
done

echo "scenario: only the locks have closed them"
run_unit busy microvm-networks-locks Stop
eventually delivers switch app 198.19.1.21
eventually delivers switch app 2001:2:0:1::21
run_unit busy microvm-networks Reload || failed "the rules"
