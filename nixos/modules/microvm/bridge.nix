# A bridge that connects the VMs to the hypervisor's LAN. systemd-networkd configures it.
#
# The bridge has its own MAC address. A switch that changes the name or the card removes the
# previous bridge, or releases the previous card.
{
  config,
  lib,
  pkgs,
  ...
}:
let
  inherit (lib)
    mkDefault
    mkEnableOption
    mkIf
    mkOption
    optional
    optionalAttrs
    types
    ;
  cfg = config.microvm-bridge;
  releaseBridge = import ../../lib/scripts.nix { inherit lib; } "release-bridge";
  cardChecks = import ../../lib/cardChecks.nix {
    module = "microvm-bridge";
    units = config.systemd.network.networks;
  };
  firewall = import ../../lib/firewall.nix {
    inherit lib;
    inherit (config) networking;
    module = "microvm-bridge";
    bridges = [ cfg.name ];
  };

  interfaceName = types.strMatching "[A-Za-z0-9_][A-Za-z0-9_.-]{0,14}";
  mtu = optionalAttrs (cfg.mtu != null) { MTUBytes = toString cfg.mtu; };

  # networkd keeps the configured addresses and routes over its own restart and removes all others.
  # "static" would also keep the addresses and routes of an earlier configuration.
  keepNothingElse.KeepConfiguration = "no";

  # networkd applies only the first unit of an interface. NixOS puts networking.vlans,
  # networking.defaultGateway and the settings in networking.interfaces into a later one.
  nixosSetting =
    interface: key: (config.systemd.network.networks."40-${interface}" or { }).${key} or [ ];

  # With DHCP on the other cards, a host is online as soon as one of its interfaces is. A bridge
  # without an address must not be that interface.
  waitsForOtherCards =
    cfg.address == null
    && nixosSetting cfg.name "address" == [ ]
    && config.networking.useNetworkd && config.networking.useDHCP;

  ours = optional (cfg.physicalNic != null) cfg.physicalNic ++ [
    cfg.name
    cfg.ports
  ];
  # NetworkManager configures every interface that is not on its list of unmanaged ones.
  managed = builtins.filter (
    name: !(builtins.elem name config.networking.networkmanager.unmanaged)
  ) (map (name: "interface-name:${name}") ours);
  quoted = names: builtins.concatStringsSep " " (map (name: "\"${name}\"") names);

  # With networkd, each default route comes from one of its units: NixOS turns
  # networking.defaultGateway and useDHCP into units too.
  mayHaveRoute =
    unit:
    unit.gateway != [ ]
    || (unit.routes or [ ]) != [ ]
    || isDhcp (unit.DHCP or null)
    || isDhcp (unit.networkConfig.DHCP or null);
  isDhcp =
    value:
    !(builtins.elem value [
      null
      false
      "no"
    ]);
  hasNoRoute =
    config.networking.useNetworkd
    && !config.networking.networkmanager.enable
    && (losesRoute || !(builtins.any mayHaveRoute (builtins.attrValues applied)));
  # A route through the card would have to be one through the bridge.
  losesRoute =
    nixosSetting (toString cfg.physicalNic) "routes" != [ ]
    && !(mayHaveRoute config.systemd.network.networks."10-${cfg.name}");
  applied = builtins.removeAttrs config.systemd.network.networks [
    "40-${cfg.name}"
    "40-${toString cfg.physicalNic}"
  ];
in
{
  imports = [ { networking = mkIf cfg.enable firewall; } ];

  options.microvm-bridge = {
    enable = mkEnableOption "the bridge that VMs are attached to";

    physicalNic = mkOption {
      type = types.nullOr interfaceName;
      default = null;
      description = "The card that becomes a port of the bridge. Its address moves to the bridge.";
      example = "eno1";
    };

    name = mkOption {
      type = interfaceName;
      default = "br0";
      description = "The name of the bridge.";
      example = "br1";
    };

    address = mkOption {
      type = types.nullOr (types.strMatching "[0-9.]+/[0-9]+");
      default = null;
      description = ''
        The host's address on the bridge, with its prefix length. null if the bridge has no address
        and the host is reached through another card.
      '';
      example = "192.0.2.11/24";
    };

    gateway = mkOption {
      type = types.nullOr types.str;
      default = null;
      description = "The default gateway. null if the default route uses another card.";
      example = "192.0.2.1";
    };

    nameservers = mkOption {
      type = types.listOf types.str;
      default = [ ];
      description = "Name servers that are reached through the bridge.";
      example = [ "192.0.2.53" ];
    };

    mtu = mkOption {
      type = types.nullOr (types.ints.between 1280 65535);
      default = null;
      description = ''
        The MTU of the card, the bridge and the ports. null for the kernel's default. The cards in
        the VMs keep 1500. If the MTU is smaller, also set
        systemd.network.networks."10-site".linkConfig.MTUBytes in the VMs. Otherwise the bridge
        drops their larger frames.
      '';
      example = 9000;
    };

    ports = mkOption {
      type = types.str;
      default = "vm-*";
      description = "A glob for the VMs' interfaces on the host. microvm-guest names them vm-NAME.";
      example = "vm-*";
    };
  };

  config = mkIf cfg.enable {
    assertions = [
      {
        assertion = cfg.physicalNic != null;
        message =
          "microvm-bridge: ${cfg.name} has no network card; set microvm-bridge.physicalNic.";
      }
      {
        assertion = cfg.physicalNic != cfg.name;
        message =
          "microvm-bridge: the bridge and its card have the same name ${cfg.name}; rename the "
          + "bridge.";
      }
      {
        assertion = cfg.gateway == null || cfg.address != null;
        message =
          "microvm-bridge: gateway ${toString cfg.gateway} requires an address; set "
          + "microvm-bridge.address.";
      }
      {
        assertion = !(config.networking.bridges ? ${cfg.name});
        message =
          "microvm-bridge: networking.bridges also defines ${cfg.name}; remove that definition.";
      }
      {
        assertion = !config.networking.networkmanager.enable || managed == [ ];
        message =
          "microvm-bridge: NetworkManager would reconfigure the bridge and its ports; set "
          + "networking.networkmanager.enable = false, or add ${quoted managed} to "
          + "networking.networkmanager.unmanaged.";
      }
    ]
    ++ lib.optionals (cfg.physicalNic != null && cfg.physicalNic != cfg.name) (
      cardChecks.ofPort cfg.physicalNic cfg.name
    );

    warnings = optional (cfg.address != null && hasNoRoute) (
      "microvm-bridge: no default route is configured, so the host is reachable only from the "
      + "network of ${cfg.name}; set microvm-bridge.gateway."
    )
    ++ lib.optionals (cfg.physicalNic != null) (cardChecks.doubts cfg.physicalNic);

    networking.useNetworkd = mkDefault true;
    # Without networkd, dhcpcd configures the other cards.
    networking.dhcpcd.denyInterfaces = ours;

    systemd.network = {
      enable = true;
      # Otherwise, each new tap makes networkd remove the rules of other programs, such as a VPN.
      config.networkConfig.ManageForeignRoutingPolicyRules = mkDefault false;

      netdevs."10-${cfg.name}".netdevConfig = {
        Name = cfg.name;
        Kind = "bridge";
      }
      // mtu;

      networks = {
        "10-${cfg.name}" = {
          matchConfig.Name = cfg.name;
          address = optional (cfg.address != null) cfg.address ++ nixosSetting cfg.name "address";
          routes = nixosSetting cfg.name "routes";
          vlan = nixosSetting cfg.name "vlan";
          gateway = optional (cfg.gateway != null) cfg.gateway;
          dns = cfg.nameservers;
          networkConfig = {
            DHCP = "no";
            # The bridge is up and has its address while the cable is unplugged.
            ConfigureWithoutCarrier = true;
          }
          // keepNothingElse;
          linkConfig = {
            RequiredForOnline = if waitsForOtherCards then "routable" else "no-carrier";
          }
          // mtu;
        };

        # A port has no address: it would compete with the address of the bridge.
        "10-microvm-ports" = {
          matchConfig.Name = cfg.ports;
          networkConfig = {
            Bridge = cfg.name;
          }
          // keepNothingElse;
          # VMs start and stop. The host is online without them.
          linkConfig = {
            RequiredForOnline = "no";
          }
          // mtu;
        };
      }
      // optionalAttrs (cfg.physicalNic != null) {
        "10-${cfg.physicalNic}" = {
          matchConfig.Name = cfg.physicalNic;
          vlan = nixosSetting cfg.physicalNic "vlan";
          networkConfig = {
            Bridge = cfg.name;
          }
          // keepNothingElse;
          # The bridge decides whether the host is online.
          linkConfig = {
            RequiredForOnline = "no";
          }
          // mtu;
        };
      };
    };

    systemd.services.systemd-networkd = {
      # A switch restarts networkd once, instead of stopping it before the activation and starting
      # it after. The host stays reachable in between.
      stopIfChanged = false;
      # Its arguments change with the bridge and the card. So a switch then restarts networkd, and
      # does not only reload it.
      path = [ pkgs.iproute2 ];
      serviceConfig.ExecStartPre = [
        "-+/bin/sh ${releaseBridge} ${cfg.name} ${toString cfg.physicalNic}"
      ];
    };
  };
}
