#!/bin/sh
# Changes to a temporary copy of a root file system, and runs a command there. The caller has made
# the namespaces. As in a guest of the lab, the settings of the kernel are read-only, except those
# of the network namespace.
# own-root.sh ROOT DIRECTORY [SOURCE TARGET]... -- COMMAND...
# DIRECTORY is writable in the new root, under the same path. Each SOURCE is read-only.
set -eu
lower=$1
directory=$2
shift 2

mount -t tmpfs tmpfs /run
mkdir /run/upper /run/work /run/root
mount -t overlay overlay -o "lowerdir=$lower,upperdir=/run/upper,workdir=/run/work" /run/root
cd /run/root

mkdir -p ".$directory"
mount --bind "$directory" ".$directory"
while [ "$1" != -- ]; do
  mkdir -p ".$2"
  mount --bind -o ro "$1" ".$2"
  shift 2
done
shift

mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount --bind /proc/sys/net proc/sys/net
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mkdir -p sys/fs/cgroup/init
echo $$ >sys/fs/cgroup/init/cgroup.procs
mount -t tmpfs -o mode=0755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty /dev/fd /dev/std* dev

echo '127.0.0.1 localhost' >etc/hosts
tr -d - </proc/sys/kernel/random/uuid >etc/machine-id

pivot_root . mnt
cd /
umount --lazy /mnt
# The kubelet needs it for the volumes of pods.
mount --make-rshared /
exec "$@"
