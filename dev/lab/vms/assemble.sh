#!/bin/sh
# Completes the root of a QEMU worker, and puts the files of its images into ROOT/image.
# assemble.sh ROOT CILIUM
set -eu
root=$1
cilium=$2
image=$root/image

# k0s starts containerd, and Ceph runs in pods. Under emulation, each unit delays a boot by seconds.
units=$root/usr/lib/systemd/system
find "$root"/etc/systemd/system/*.wants "$units/sysinit.target.wants" -type l |
  grep -vE '/(ssh|systemd-(journald|modules-load|sysctl|tmpfiles-setup|udevd))\.service$' | xargs rm
rm -r "$units-generators" "$units/modprobe@.service"
find "$root/usr/lib/udev/rules.d" -type f ! -name '99-systemd.rules' -delete

# shellcheck disable=SC2016 # a variable of jq
chroot "$root" ctr oci spec | chroot "$root" jq '
  { source: "/usr", destination: "/usr", type: "bind", options: ["bind", "ro"] } as $usr
  | del(.process.rlimits) | .mounts |= map(select(.destination != "/run")) + [$usr]
' >"$root/etc/containerd/spec.json"

mkdir "$image"
cd "$image"
mkdir -p cni etc opt/cni/bin run tmp var/lib/cilium
cp -d "$root/bin" "$root/sbin" "$root/lib" "$root/lib64" .
for name in alternatives group ld.so.cache passwd protocols; do cp -dR "$root/etc/$name" etc; done
ln -s /run var/run

# Where Cilium's chart expects them.
cp -R "$cilium/bpf" var/lib/cilium
rm -r var/lib/cilium/bpf/tests var/lib/cilium/bpf/complexity-tests
install -m 0755 "$cilium"/scripts/*.sh .
ln -s /usr/bin/cilium-cni opt/cni/bin
ln -s /usr/lib/cni/loopback cni
