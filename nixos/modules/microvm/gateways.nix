# Gives networking.defaultGateway and defaultGateway6 their interface, for the module hypervisor.
{ config, lib, ... }:
let
  inherit (config) networking;
  cfg = config.microvm-bridge;
  card = toString cfg.physicalNic;
  isBridged = cfg.enable && cfg.physicalNic != null;

  # The network part of an IPv4 address, as a number.
  networkOf =
    prefixLength: address:
    let
      number = lib.foldl' (sum: byte: sum * 256 + lib.toInt byte) 0 (lib.splitString "." address);
    in
    number / lib.foldl' builtins.mul 1 (lib.replicate (32 - prefixLength) 2);
  reaches = {
    defaultGateway =
      gateway: interface:
      builtins.any (
        { address, prefixLength }: networkOf prefixLength address == networkOf prefixLength gateway
      ) interface.ipv4.addresses;
    defaultGateway6 = _: interface: interface.ipv6.addresses != [ ];
  };

  # networkd requires the interface of a gateway, and configurations seldom name it.
  withInterface =
    option: gateway:
    let
      names = builtins.attrNames (
        lib.filterAttrs (_: reaches.${option} gateway.address) networking.interfaces
      );
    in
    if isBridged && networking.useNetworkd && gateway != null && gateway.interface == null then
      gateway
      // {
        interface = if names == [ ] || builtins.elem card names then cfg.name else lib.head names;
      }
    else
      gateway;
in
{
  # A definition cannot depend on the value of its own option, so this extends the declarations.
  options.networking = builtins.mapAttrs (
    option: _: lib.mkOption { apply = withInterface option; }
  ) reaches;
}
