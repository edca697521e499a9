# For VMs and hypervisors.
{ lib, ... }:
{
  # The NixOS release that this site started with. Do not change it: see the NixOS manual. A
  # hypervisor that was installed earlier sets its own.
  system.stateVersion = lib.mkDefault "26.11";
  time.timeZone = "UTC";
}
