# modules/usb.nix
#
# Gives the worker kw1 a USB device of its host. The preview does not check USB devices.
# This needs QEMU, which Nix then compiles with USB support, again after each update.
{ lib, machine, ... }:
{
  microvm.devices = lib.mkIf (machine.name == "kw1") [
    { bus = "usb"; path = "vendorid=0x10c4,productid=0xea60"; }
  ];
}
