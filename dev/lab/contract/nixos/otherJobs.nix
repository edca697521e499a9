# Evaluates hosts that have another job, and a VM with its store on a disk.
#
# nixpkgs, microvm  the directories of the inputs
# part              `options`, `firewalls`, or one of `jobs`. Together they need too much memory
{
  nixpkgs,
  microvm,
  part,
}:
let
  hosts = import ./hosts.nix { inherit nixpkgs microvm; };
  inherit (hosts) ours configOf kept failing faultsOf;
  inherit (hosts) lan nat routed bridge trunk;
  everyKind = [ lan nat routed bridge trunk ];
  # mkSite imports the parts of the module hypervisor.
  managed = more: hosts.host ([ ours.microvm-bridge { microvm-bridge.enable = true; } ] ++ more);

  docker.virtualisation.docker.enable = true;
  tailscale.services.tailscale = {
    enable = true;
    useRoutingFeatures = "server";
  };
  ownNat.networking.nat = {
    enable = true;
    enableIPv6 = true;
  };
  nftables.networking = {
    nftables.enable = true;
    firewall.filterForward = true;
  };
  wireguard.networking.wg-quick.interfaces.wg0.configFile = "/etc/wireguard/wg0.conf";
  networkManager.networking.networkmanager.enable = true;
  # With NetworkManager, an assertion asks for this.
  statedTrunk.networking.interfaces.bond0.useDHCP = false;
  zfs = {
    boot.supportedFilesystems = [ "zfs" ];
    boot.zfs.forceImportRoot = false;
    networking.hostId = "8425e349";
  };
  luks.boot.initrd.luks.devices.root.device = "/dev/disk/by-label/encrypted";
  jobs = {
    "Docker and networking.nat" = [ docker ownNat ];
    "Tailscale and WireGuard" = [ tailscale wireguard ];
    "NetworkManager, ZFS and LUKS" = [ networkManager zfs luks ];
    "nftables and all other jobs" = [
      nftables docker ownNat tailscale wireguard networkManager zfs luks
    ];
  };
  # The whole system, so that each conflict of two definitions shows.
  faultsBeside =
    networks:
    let
      config = kept (networks ++ jobs.${part});
      faults = faultsOf config;
    in
    if faults != [ ] then faults else builtins.seq config.system.build.toplevel.drvPath [ ];
  # With only nat and routed networks, the host keeps the program that configures its cards.
  ofJob = faultsBeside (everyKind ++ [ statedTrunk ]) ++ faultsBeside [ nat routed ];

  # The unit of the firewall then has the text of its script in place of the path.
  scriptsAsText.nixpkgs.overlays = [
    (_: pkgs: {
      writeScriptBin =
        name: if name == "firewall-start" then toString else pkgs.writeScriptBin name;
    })
  ];
  firewallOf =
    module: read:
    let
      config = kept (everyKind ++ [ module ]);
    in
    {
      real = read config;
      lab = import ../../../../tests/nix/firewall.nix config.networking;
    };
  firewalls = {
    iptables = firewallOf scriptsAsText (c: c.systemd.services.firewall.serviceConfig.ExecStart);
    nftables = firewallOf nftables (c: c.networking.nftables.tables.nixos-fw.content);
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

  options = {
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
  };
in
{ inherit options firewalls; }.${part} or ofJob
