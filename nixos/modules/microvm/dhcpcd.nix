# Drops a warning of NixOS where it does not apply, for the module hypervisor. NixOS warns whenever
# dhcpcd and systemd-networkd both run, because they may configure the same interface.
{ config, lib, ... }:
let
  isDenied =
    unit:
    !unit.enable
    || builtins.elem (unit.matchConfig.Name or null) config.networking.dhcpcd.denyInterfaces;
  areSeparate = builtins.all isDenied (builtins.attrValues config.systemd.network.networks);
  isAboutBoth = lib.hasInfix "both networkd and dhcpcd to manage the same interfaces";
in
{
  # A definition cannot remove another one, so this extends the declaration.
  options.warnings = lib.mkOption {
    apply = builtins.filter (text: !(isAboutBoth text && areSeparate));
  };
}
