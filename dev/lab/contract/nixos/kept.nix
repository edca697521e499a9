# Evaluates nixos/modules/hypervisor.nix without flakes, beside configurations as hosts have them.
#
# nixpkgs, microvm  the directories of the inputs
{ nixpkgs, microvm }:
let
  inherit (import ./hosts.nix { inherit nixpkgs microvm; }) kept faultsOf lan nat;
  on = address: prefixLength: [ { inherit address prefixLength; } ];

  factsOf =
    name: networking:
    let
      config = kept [
        (if name == "natOnly" then nat else lan)
        { inherit networking; }
        { services.connman.enable = name == "connman"; }
      ];
      inherit (config.systemd.network) networks;
      gatewaysOf = unit: map (route: route.Gateway) (networks.${unit}.routes or [ ]);
    in
    {
      faults = faultsOf config;
      address = networks."10-br0".address or [ ];
      gateways = gatewaysOf "10-br0";
      otherGateways = gatewaysOf "40-eno2";
      inherit (config.networking.networkmanager) unmanaged;
      blacklist = config.services.connman.networkInterfaceBlacklist;
      canSuspend = config.systemd.units."suspend.target".enable;
      logind = config.environment.etc."systemd/logind.conf".text;
    };
in
builtins.mapAttrs factsOf {
  dhcp.interfaces.eno1.useDHCP = true;
  networkManager.networkmanager.enable = true;
  connman = { };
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
