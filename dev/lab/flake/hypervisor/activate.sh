#!/bin/sh
# Replaces the previous system's units with this system's units, and makes this system current.
# Idempotent.
set -eu
toplevel=$(dirname "$(readlink -f "$0")")
before=$(readlink -f /run/current-system || true)

for unit in "$before"/etc/systemd/system/*.service; do
  if [ -e "$unit" ] && [ ! -e "$toplevel/etc/systemd/system/${unit##*/}" ]; then
    rm -f "/etc/systemd/system/${unit##*/}" /etc/systemd/system/*.wants/"${unit##*/}"
  fi
done

# A system with generated networks replaces the units with which the lab has made the host.
network=/etc/systemd/network
if [ -d "$network.lab" ]; then
  rm -rf "$network" /etc/systemd/system/systemd-networkd.service.d /etc/microvm-networks.json
  mv "$network.lab" "$network"
fi
if [ -d "$toplevel$network" ]; then mv "$network" "$network.lab"; fi
cp -dR --no-preserve=mode,ownership "$toplevel/etc/." /etc/
ln -sfn "$toplevel" /run/current-system
