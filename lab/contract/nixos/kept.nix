# Evaluates nixos/modules/hypervisor.nix without flakes, beside configurations as hosts have them.
#
# nixpkgs, microvm  the directories of the inputs
{ nixpkgs, microvm }:
let
  # As nixos-generate-config writes it, with the lines that the documentation adds.
  base =
    { lib, ... }:
    {
      imports = [
        "${microvm}/nixos-modules/host"
        ../../../nixos/modules/hypervisor.nix
      ];
      networking.useDHCP = lib.mkDefault true;
      nixpkgs.hostPlatform = lib.mkDefault "x86_64-linux";
      boot.loader.systemd-boot.enable = true;
      fileSystems."/" = {
        device = "/dev/disk/by-label/nixos";
        fsType = "ext4";
      };
      system.stateVersion = "25.11";
    };
  lan.microvm-bridge = {
    physicalNic = "eno1";
    address = "192.0.2.11/24";
    gateway = "192.0.2.1";
  };
  nat.microvm-networks.networks.private = {
    kind = "nat";
    bridge = "br-private";
    addresses = [ "10.0.0.1/24" ];
  };
  on = address: prefixLength: [ { inherit address prefixLength; } ];

  factsOf =
    name: networking:
    let
      inherit
        (import "${nixpkgs}/nixos" {
          system = null;
          configuration = {
            imports = [
              base
              (if name == "natOnly" then nat else lan)
            ];
            inherit networking;
          };
        })
        config
        ;
      inherit (config.systemd.network) networks;
      gatewaysOf = unit: map (route: route.Gateway) (networks.${unit}.routes or [ ]);
    in
    {
      faults =
        config.warnings
        ++ map (one: one.message) (builtins.filter (one: !one.assertion) config.assertions);
      address = networks."10-br0".address or [ ];
      gateways = gatewaysOf "10-br0";
      otherGateways = gatewaysOf "40-eno2";
      inherit (config.networking.networkmanager) unmanaged;
    };
in
builtins.mapAttrs factsOf {
  dhcp.interfaces.eno1.useDHCP = true;
  networkManager.networkmanager.enable = true;
  static = {
    interfaces.eno1.ipv4.addresses = on "192.0.2.11" 24;
    interfaces.eno1.ipv6.addresses = on "2001:db8::11" 64;
    defaultGateway = "192.0.2.1";
    defaultGateway6 = {
      address = "fe80::1";
      interface = "eno1";
    };
  };
  otherUplink = {
    interfaces.eno2.ipv4.addresses = on "198.51.100.7" 25;
    defaultGateway = "198.51.100.1";
  };
  natOnly = {
    useDHCP = false;
    interfaces.eno1.ipv4.addresses = on "203.0.113.5" 26;
    defaultGateway = "203.0.113.1";
  };
  firewall.firewall.interfaces.eno1.allowedTCPPorts = [ 22 ];
}
