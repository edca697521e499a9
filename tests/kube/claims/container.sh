#!/bin/sh
# Runs a container of pods.ts with the programs of this machine. It must have its own namespaces.
#   container.sh ROOT HOST_NAME [SOURCE TARGET ro|rw]... -- COMMAND...
set -eu
root=$1
hostname "$2"
shift 2
mount -t tmpfs -o mode=755 none "$root"
mkdir -m 1777 "$root/tmp" "$root/proc" "$root/dev" "$root/dev/shm"
mount -t proc none "$root/proc"
cp -a /dev/null /dev/zero /dev/urandom /dev/fd /dev/stdin /dev/stdout /dev/stderr "$root/dev"
for name in bin sbin lib lib64; do ln -s "usr/$name" "$root/$name"; done
while [ "$1" != -- ]; do
  mount -o "bind,X-mount.mkdir,$3" "$1" "$root$2"
  shift 3
done
shift
# This shell stays process 1, so that its end also ends the processes of another user.
chroot "$root" "$@" || exit
