#!/bin/busybox sh
# shellcheck shell=dash
# PID 1 after dev/lab/guest/init.sh: runs the scenario in the shared root. Linux passes its name on.
root=/nix/store
for directory in proc dev; do mount --bind "/$directory" "$root/$directory"; done
for directory in run tmp; do mount -t tmpfs -o mode=0755 tmpfs "$root/$directory"; done
printf '#!/bin/sh\nexec chroot %s /usr/sbin/modprobe -d %s "$@"\n' "$root" \
  /usr/local/lib/pulumi-microvm-lab/qemu >/sbin/modprobe
chmod 0755 /sbin/modprobe
NO_COLOR=1 chroot "$root" /bin/bash "/scenario/${scenario:?}"
reboot -f
