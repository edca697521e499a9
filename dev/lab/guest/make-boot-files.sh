#!/bin/sh
# A hook of mmdebstrap. It adds to a Debian root what a QEMU guest boots: Debian's cloud kernel, and
# an initramfs with programs of the root, which stays the guest's root file system.
# make-boot-files.sh ROOT
set -eu
root=$1
source=$(dirname "$(readlink -f "$0")")
target=$root/usr/local/lib/pulumi-microvm-lab/qemu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/tree

# busybox has most programs. Its `head -c` reads more from a pipe than it prints, its shell always
# uses that one, its `tail` has no --pid, and it has no flock.
PROGRAMS="/bin/busybox /bin/bash /usr/bin/head /usr/bin/tail /usr/bin/flock /usr/sbin/sshd \
  /usr/lib/openssh/sshd-session /usr/lib/openssh/sshd-auth \
  /usr/sbin/resize2fs /usr/sbin/xfs_growfs /usr/sbin/blkid"
# In the order in which they are loaded. The kernel may have some of them built in.
MODULES="virtio_ring virtio virtio_pci_legacy_dev virtio_pci_modern_dev virtio_pci virtio_blk \
  failover net_failover virtio_net virtio_balloon virtio-rng fuse virtiofs \
  crc32c_generic libcrc32c xfs"

# Unpacked, not installed: the package's scripts would make another initramfs.
fetch_kernel() {
  export APT_CONFIG="${MMDEBSTRAP_APT_CONFIG:-}"
  package=$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/^ *Depends: //p' | head -n 1)
  (cd "$work" && apt-get -qq -o APT::Sandbox::User=root download "$package")
  dpkg-deb -x "$work"/*.deb "$work/kernel"
}

# A program, its loader and its libraries, at the same paths.
add_program() {
  install -D -m 0755 "$root$1" "$tree$1"
  for library in $(chroot "$root" ldd "$1" 2>/dev/null | grep -o '/[^ ]*'); do
    [ -e "$tree$library" ] || install -D -m 0755 "$root$library" "$tree$library"
  done
}

add_modules() {
  mkdir -p "$tree/modules"
  for module in $MODULES; do
    packed=$(find "$work/kernel" -name "$module.ko.xz")
    [ -n "$packed" ] || continue
    chroot "$root" busybox xzcat <"$packed" >"$tree/modules/$module.ko"
    echo "/modules/$module.ko" >>"$tree/modules/order"
  done
}

# For tests of VLANs and bonds, which the kernel of the lab's machine may lack: modprobe -d TARGET.
keep_network_modules() {
  modules=$(dirname "$(find "$work/kernel" -name modules.builtin)")
  kept=$target/lib/modules/${modules##*/}
  mkdir -p "$kept"
  (cd "$modules" && cp -R --parents modules.* kernel/net kernel/lib kernel/crypto \
    kernel/drivers/net/bonding kernel/drivers/net/veth.* "$kept")
  chroot "$root" depmod -b "${target#"$root"}" "${modules##*/}"
}

make_tree() {
  mkdir -p "$tree"
  for directory in dev etc mnt nix/store proc root run sbin sys tmp usr/bin var/empty; do
    mkdir -p "$tree/$directory"
  done
  for program in $PROGRAMS; do add_program "$program"; done
  ln -s bash "$tree/bin/sh"
  install -m 0755 "$source/init.sh" "$tree/init"
  for name in systemd-run systemctl; do
    install -m 0755 "$source/$name.sh" "$tree/usr/bin/$name"
  done
  add_modules
}

pack() {
  mkdir -p "$target"
  cp "$work"/kernel/boot/vmlinuz-* "$target/vmlinuz"
  cp -a "$tree" "$root/initramfs.partial"
  # Not compressed: QEMU without KVM takes seconds to unpack it.
  chroot "$root" sh -c 'cd /initramfs.partial && find . | busybox cpio -o -H newc 2>/dev/null' \
    >"$target/initrd"
  rm -rf "$root/initramfs.partial"
}

fetch_kernel
make_tree
keep_network_modules
pack
