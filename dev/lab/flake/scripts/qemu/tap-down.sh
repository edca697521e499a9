#!/bin/bash
# As in microvm.nix.
# The real script names its programs by their store paths.
export PATH=/usr/sbin:/usr/bin
share=$(dirname "$(dirname "$(readlink -f "$0")")")/share/microvm
ip link delete "$(cat "$share/tap-interfaces")"
