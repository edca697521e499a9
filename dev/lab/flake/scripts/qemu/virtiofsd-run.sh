#!/bin/bash
# Runs one virtiofsd per share, and notifies systemd when all listen. microvm.nix uses supervisord.
set -eu
# The real script names its programs by their store paths.
export PATH=/usr/sbin:/usr/bin
share=$(dirname "$(dirname "$(readlink -f "$0")")")/share/microvm
for directory in "$share"/virtiofs/*/; do
  socket=$(cat "${directory}socket")
  rm -f "$socket"
  # Programs that are read again must also be translated again by the emulation.
  case $directory in */lab/) cache=always ;; *) cache=auto ;; esac
  # virtiofsd ends with its guest. The loop restarts it for the next guest.
  while /usr/libexec/virtiofsd --socket-path="$socket" --socket-group=kvm \
    --shared-dir="$(cat "${directory}source")" --sandbox=chroot --cache=$cache --xattr; do :; done &
done
for directory in "$share"/virtiofs/*/; do
  until [ -S "$(cat "${directory}socket")" ]; do sleep 0.05; done
done
systemd-notify --ready
wait
