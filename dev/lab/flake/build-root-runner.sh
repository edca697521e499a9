#!/bin/bash
# Builds the runner of a container whose root file system is a volume. A container of the lab needs
# Debian's programs, so the volume is the writable layer over them.
# shellcheck disable=SC2154 # the variables are the derivation's attributes
set -eu
# In a subshell, because it may end with `exit`.
# shellcheck disable=SC1091
(. "$scripts/build-runner.sh")

root=/run/lab-roots/$machineName
sed "s|--directory=.* --volatile=overlay|--directory=$root/merged|" "$scripts/microvm-run.sh" \
  >"$out/libexec/container"
cat >"$out/libexec/mount-root" <<EOF
#!/bin/bash
set -eu
mkdir -p $root/{volume,merged}
mount -o loop $rootImage $root/volume
mkdir -p $root/volume/{upper,work}
mount -t overlay root $root/merged -o lowerdir=/usr/local/lib/pulumi-microvm-lab/guest-root \\
  -o upperdir=$root/volume/upper,workdir=$root/volume/work
exec $out/libexec/container
EOF
# The mounts end with the container.
cat >"$out/libexec/vmm" <<EOF
#!/bin/bash
export PATH=/usr/sbin:/usr/bin
exec unshare --mount $out/libexec/mount-root
EOF
chmod 0755 "$out"/libexec/*
