# A module for a VM with QEMU's machine type q35 or pc. With microvm.nix older than 2026-09-05,
# these types ignore the request to shut down, unless you disable their own keyboard controller.
{ microvm.qemu = { machine = "q35"; extraArgs = [ "-machine" "i8042=off" ]; }; }
