# Hosts without flakes, and their networks, for kept.nix and otherJobs.nix.
#
# nixpkgs, microvm  the directories of the inputs
{ nixpkgs, microvm }:
rec {
  ours = import ../../../../nixos/modules;
  configOf =
    imports:
    (import "${nixpkgs}/nixos" {
      system = null;
      configuration = {
        inherit imports;
        nixpkgs.hostPlatform = "x86_64-linux";
        system.stateVersion = "25.11";
      };
    }).config;

  # As nixos-generate-config writes it.
  generated =
    { lib, ... }:
    {
      networking.useDHCP = lib.mkDefault true;
      boot.loader.systemd-boot.enable = true;
      fileSystems."/" = {
        device = "/dev/disk/by-label/nixos";
        fsType = "ext4";
      };
    };
  host = modules: configOf ([ "${microvm}/nixos-modules/host" generated ] ++ modules);
  kept = modules: host ([ ours.hypervisor ] ++ modules);

  failing =
    config: map (one: one.message) (builtins.filter (one: !one.assertion) config.assertions);
  faultsOf = config: config.warnings ++ failing config;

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
  routed.microvm-networks.networks.public.kind = "routed";
  bridge.microvm-networks.networks.storage = {
    kind = "bridge";
    bridge = "br-storage";
    nic = "eno2";
    addresses = [ "169.254.7.7/17" ];
  };
  trunk.microvm-networks = {
    bonds.bond0.nics = [ "eno3" "eno4" ];
    networks.servers = {
      kind = "vlan";
      bridge = "br-servers";
      nic = "bond0";
      id = 20;
    };
  };
}
