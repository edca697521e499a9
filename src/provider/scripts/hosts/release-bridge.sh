#!/bin/sh
# Runs on the host before systemd-networkd starts, as root: networkd does not release a port that no
# longer has a unit. $1 is the bridge, $2 its card.

# A previous card would stay a port. If both cards are connected to one LAN, frames would loop.
# Only cards, bonds and VLANs have a device or another interface below them, VMs' ports have not.
for below in /sys/class/net/"$1"/lower_*/device /sys/class/net/"$1"/lower_*/lower_*; do
  [ -e "$below" ] || continue
  port=${below%/*}
  port=${port##*/lower_}
  if [ "$port" != "$2" ]; then ip link set "$port" nomaster; fi
done

# After a change of its name, the previous bridge would keep its card, and the host's address and
# routes. If the card changes too, only the record shows which bridge that is.
record=/run/pulumi-microvm/bridge
previous=$(readlink "/sys/class/net/$2/master")
for bridge in "${previous##*/}" "$(cat "$record" 2>/dev/null)"; do
  if [ -d "/sys/class/net/$bridge/bridge" ] && [ "$bridge" != "$1" ]; then
    ip link del "$bridge"
  fi
done
umask 077
mkdir -p "${record%/*}"
printf '%s\n' "$1" >"$record"
