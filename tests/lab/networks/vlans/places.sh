#!/bin/bash
# What the scenarios share. A place is this machine, `host`, or a network namespace in it.
set -u
export PATH=/usr/sbin:/usr/bin

failed() {
  echo "scenario: FAILED: $*"
  ip address
  ip route
  ip xfrm policy
  nft list ruleset
  tail -n 30 /tmp/*.log
  exit 1
}

# eventually COMMAND...
eventually() {
  local end=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    [ "$SECONDS" -lt "$end" ] || failed "$@"
    sleep 0.3
  done
}

never() {
  if "$@" >/dev/null 2>&1; then failed "not $*"; fi
}

# A namespace is the process that holds it.
declare -A holder networkd
inside() {
  local place=$1
  shift
  if [ "$place" = host ]; then "$@"; else nsenter -t "${holder[$place]}" -n "$@"; fi
}
is_apart() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }
reaches() { inside "$1" ping -c 1 -W 2 "${@:2}"; }
has_master() { ip -o link show dev "$1" | grep -q " master $2 "; }

# start_networkd PLACE UNITS: with a read-only /sys, it does not wait for udev.
start_networkd() {
  if [ -n "${networkd[$1]:-}" ]; then kill "${networkd[$1]}" && wait "${networkd[$1]}"; fi
  mkdir -p "/tmp/$1/systemd/netif"
  chown systemd-network: "/tmp/$1/systemd/netif"
  echo "$1" | md5sum | cut -c 1-32 >"/tmp/$1/machine-id"
  # shellcheck disable=SC2016
  nsenter -t "${holder[$1]:-$$}" -n unshare --mount --propagation unchanged sh -c '
    mount -t sysfs -o ro sysfs /sys && mount --bind "$1" /run &&
    mount --bind /run/machine-id /etc/machine-id &&
    mount --bind "$2" /etc/systemd/network && exec /lib/systemd/systemd-networkd' \
    sh "/tmp/$1" "$2" >>"/tmp/$1.log" 2>&1 &
  networkd[$1]=$!
}

# switch_to SYSTEM: runs the commands of its units, as systemd does.
switch_to() {
  local units=/scenario/$1/etc/systemd
  run_unit "$1" microvm-networks-locks Start || failed "lock $1"
  sed -n 's/^ExecStartPre=-+//p' "$units"/system/systemd-networkd.service.d/* | sh
  start_networkd host "$units/network"
  run_unit "$1" microvm-networks Start
}

# run_unit SYSTEM UNIT Start|Reload|Stop
run_unit() {
  sed -n "s/^Exec$3=//p" "/scenario/$1/etc/systemd/system/$2.service" | sh -e
}

# make_places NAME...
make_places() {
  local place
  mount -t sysfs -o ro sysfs /sys
  for place in "$@"; do
    unshare --net sleep infinity &
    holder[$place]=$!
    eventually is_apart $!
  done
  ip link set lo up
}
