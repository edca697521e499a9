# Evaluates single options of hosts that have another job, and of a VM with its store on a disk.
#
# nixpkgs, microvm  the directories of the inputs
{ nixpkgs, microvm }:
let
  ours = import ../../../nixos/modules;
  configOf =
    imports:
    (import "${nixpkgs}/nixos" {
      system = "x86_64-linux";
      configuration = {
        inherit imports;
        boot.loader.grub.enable = false;
        system.stateVersion = "25.11";
      };
    }).config;
  root.fileSystems."/" = {
    device = "/dev/disk/by-label/nixos";
    fsType = "ext4";
  };
  host = module: modules: configOf ([ "${microvm}/nixos-modules/host" root module ] ++ modules);
  kept = host ours.hypervisor;
  # mkSite imports the parts of the module hypervisor.
  managed = host ours.microvm-bridge;
  failing =
    config: map (one: one.message) (builtins.filter (one: !one.assertion) config.assertions);

  lan.microvm-bridge = {
    enable = true;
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
  trunk.microvm-networks = {
    bonds.bond0.nics = [ "eno1" "eno2" ];
    networks.servers = {
      kind = "vlan";
      bridge = "br-servers";
      nic = "bond0";
      id = 20;
    };
  };

  docker.virtualisation.docker.enable = true;
  tailscale.services.tailscale = {
    enable = true;
    useRoutingFeatures = "server";
  };
  ownNat.networking.nat = {
    enable = true;
    enableIPv6 = true;
  };
  ownUnit = name: settings: { systemd.network.networks.${name} = settings // { name = "eno1"; }; };

  # The families that the host forwards.
  forwardedBy =
    modules:
    let
      inherit ((kept modules).boot.kernel) sysctl;
      isOn = family: toString (sysctl."net.${family}.conf.all.forwarding" or null) == "1";
    in
    builtins.filter isOn [ "ipv4" "ipv6" ];
in
{
  forwarded = builtins.mapAttrs (_: forwardedBy) {
    docker = [ nat docker ];
    all = [ routed docker tailscale ownNat ];
    onlyIPv4 = [ routed { microvm-networks.networks.public.ipv6 = false; } ];
  };
  networkdConf = (managed [ lan ]).environment.etc."systemd/networkd.conf".text;
  trunk = (kept [ trunk ]).systemd.network.units."10-bond0.network".text;
  warnings = {
    nat = (kept [ nat ]).warnings;
    ownUnit = (kept [ nat (ownUnit "20-wan" { }) ]).warnings;
  };
  failing = {
    ownUnits = failing (kept [
      lan
      (ownUnit "05-lan" { })
      (ownUnit "10-eno1" { DHCP = "yes"; })
    ]);
    storeOnDisk = failing (configOf [
      "${microvm}/nixos-modules/microvm"
      ours.microvm-guest
      {
        networking.hostName = "web";
        microvm.storeOnDisk = true;
        microvm-guest.writableStore = true;
      }
    ]);
  };
}
