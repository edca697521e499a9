#!/bin/bash
# Boots the lab's guest kernel without a network card. Its root is this container, read-only.
# qemu.sh SCENARIO
set -eu
init="init=/nix/store/scenario/init.sh scenario=$1"
boot=/usr/local/lib/pulumi-microvm-lab/qemu
/usr/libexec/virtiofsd --socket-path=/run/root.sock --shared-dir=/ --sandbox=none --cache=always \
  --inode-file-handles=never --log-level=error &
until [ -S /run/root.sock ]; do sleep 0.1; done
# dev/lab/guest/init.sh mounts the share ro-store at /nix/store.
# maxcpus keeps the memory barriers that virtiofs needs: dev/lab/flake/scripts/qemu/microvm-run.sh.
qemu-system-x86_64 -M q35,accel=tcg -cpu max -smp 1,maxcpus=2 -m 512 \
  -nodefaults -no-user-config -no-reboot \
  -nographic -serial stdio -device virtio-rng-pci -kernel "$boot/vmlinuz" -initrd "$boot/initrd" \
  -append "console=ttyS0 reboot=t panic=-1 quiet mitigations=off $init" \
  -object memory-backend-memfd,id=mem,size=512M,share=on -numa node,memdev=mem \
  -chardev socket,id=fs,path=/run/root.sock -device vhost-user-fs-pci,chardev=fs,tag=ro-store
