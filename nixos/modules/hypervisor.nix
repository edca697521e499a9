# Makes a hypervisor of a host that keeps its own configuration, with or without flakes. Import it
# beside nixos-modules/host of microvm.nix, and set `microvm-bridge` or `microvm-networks`:
# docs/hosts.md#a-host-that-keeps-its-own-configuration.
#
# The configuration may still describe the card that becomes a port of the bridge. Its addresses and
# routes then move to the bridge.
{ config, lib, ... }:
let
  inherit (lib) mkDefault mkIf optional;
  inherit (config) networking;
  cfg = config.microvm-bridge;
  card = toString cfg.physicalNic;
  isBridged = cfg.enable && cfg.physicalNic != null;

  # What NixOS makes of networking.interfaces and networking.defaultGateway for the card.
  ofCard = key: (config.systemd.network.networks."40-${card}" or { }).${key} or [ ];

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

  # ConnMan takes the beginnings of names: `interface-name:vn-*` of NetworkManager becomes `vn-`.
  unmanagedPrefixes = builtins.concatMap (
    entry:
    let
      found = builtins.match "interface-name:([^*]+)[*]?" entry;
    in
    if found == null then [ ] else found
  ) networking.networkmanager.unmanaged;
  # The default of the option, which any definition replaces.
  connmanDefaults = [ "vmnet" "vboxnet" "virbr" "ifb" "ve" ];
in
{
  imports = [
    ./microvm/bridge.nix
    ./microvm/dhcpcd.nix
    ./microvm/gateways.nix
    ./microvm/networks.nix
    ./virtualization.nix
  ];

  # Its settings are those of the imported modules.
  options = { };

  config = lib.mkMerge [
    {
      microvm-bridge.enable = mkDefault (
        cfg.physicalNic != null || config.microvm-networks.networks == { }
      );
    }

    # The graphical installer gives the desktop Enlightenment ConnMan in place of NetworkManager.
    (mkIf config.services.connman.enable {
      services.connman.networkInterfaceBlacklist = lib.unique (
        connmanDefaults ++ [ "vm-" ] ++ unmanagedPrefixes
      );
    })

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
    })
  ];
}
