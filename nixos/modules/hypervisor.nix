# Makes a hypervisor of a host that keeps its own configuration, with or without flakes. Import it
# beside nixos-modules/host of microvm.nix, and set `microvm-bridge`: docs/nixos.md#hypervisor.
#
# The configuration may still describe the card that becomes a port of the bridge. Its addresses and
# routes then move to the bridge.
{ config, lib, ... }:
let
  inherit (lib)
    mkDefault
    mkIf
    mkOption
    optional
    ;
  inherit (config) networking;
  cfg = config.microvm-bridge;
  card = toString cfg.physicalNic;
  isBridged = cfg.enable && cfg.physicalNic != null;

  # What NixOS makes of networking.interfaces and networking.defaultGateway for the card.
  ofCard = key: (config.systemd.network.networks."40-${card}" or { }).${key} or [ ];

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

  # Packets arrive on the bridge, so a rule for the card no longer matches.
  onlyForCard = names: builtins.elem card names && !(builtins.elem cfg.name names);
  staleRules =
    lib.optionals networking.firewall.enable (
      optional (onlyForCard (builtins.attrNames networking.firewall.interfaces))
        "networking.firewall.interfaces"
      ++ optional (onlyForCard networking.firewall.trustedInterfaces)
        "networking.firewall.trustedInterfaces"
    )
    ++ optional (networking.nat.enable && networking.nat.externalInterface == card)
      "networking.nat.externalInterface";
in
{
  imports = [
    ./microvm/bridge.nix
    ./virtualization.nix
  ];

  options.networking = builtins.mapAttrs (
    option: _: mkOption { apply = withInterface option; }
  ) reaches;

  config = lib.mkMerge [
    { microvm-bridge.enable = mkDefault true; }

    (mkIf isBridged {
      assertions = [
        {
          assertion = staleRules == [ ];
          message =
            "hypervisor: ${card} becomes a port of ${cfg.name}, where its packets then arrive; "
            + "replace ${card} with ${cfg.name} in ${lib.concatStringsSep " and " staleRules}.";
        }
      ];

      networking.networkmanager.unmanaged = map (name: "interface-name:${name}") [
        card
        cfg.name
        cfg.ports
      ];

      systemd.network.networks."10-${cfg.name}" = {
        address = builtins.filter (address: address != cfg.address) (ofCard "address");
        routes = ofCard "routes";
      };

      # Otherwise, each start of networkd removes the rules of other programs, such as a VPN.
      systemd.network.config.networkConfig.ManageForeignRoutingPolicyRules = mkDefault false;
    })
  ];
}
