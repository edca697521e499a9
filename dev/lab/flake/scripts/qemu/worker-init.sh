#!/bin/busybox sh
# shellcheck shell=dash
# PID 1 of a QEMU worker after lab/guest/init.sh. Gives it what ../microvm-run.sh gives a container,
# with the root of lab/vms, and continues like every other guest with systemd.
set -eu
system=${0%/*}
lab=/usr/local/lib/pulumi-microvm-lab
root=/mnt/root

bind() {
  mkdir -p "$1" "$root$2"
  mount --bind "$1" "$root$2"
}

mkdir -p "$lab" "$root" /mnt/etc /mnt/memory
mount -t virtiofs -o ro lab "$lab"
mount -t virtiofs etc /mnt/etc
mount -t tmpfs tmpfs /mnt/memory
mkdir /mnt/memory/upper /mnt/memory/work
lower=$(cat "$system/worker-root")
chroot "$lower" /usr/sbin/modprobe overlay
mount -t overlay -o "lowerdir=$lower,upperdir=/mnt/memory/upper,workdir=/mnt/memory/work" \
  overlay "$root"

for shared in /nix/store "$lab/programs" "$lab/kubernetes"; do bind "$shared" "$shared"; done
# With the file in /etc/cni, a restarted node is Ready before it has a pod network.
for kept in pulumi-microvm k0s ssh/authorized_keys.d cni; do
  bind "/mnt/etc/$kept" "/etc/$kept"
done
cp -p /mnt/etc/ssh/ssh_host_ed25519_key* "$root/etc/ssh"
md5sum <"$system/etc/hostname" | cut -c1-32 >"$root/etc/machine-id"
ip link set eth0 name host0

# The emulation empties its caches at each switch between processes. These make switches rarer.
mount -t debugfs debugfs /sys/kernel/debug
echo NO_WAKEUP_PREEMPTION >/sys/kernel/debug/sched/features
echo 20000000 >/sys/kernel/debug/sched/base_slice_ns
echo 20000000 >/proc/self/timerslack_ns
export SYSTEMD_DEFAULT_MOUNT_RATE_LIMIT_BURST=1

for api in dev proc run sys; do mount --move "/$api" "$root/$api"; done
exec switch_root "$root" "$system/stage-2"
