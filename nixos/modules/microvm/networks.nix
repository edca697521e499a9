# The named networks of a hypervisor, its bonds, and an uplink that is more than one IPv4 address on
# the bridge of the LAN. `lib.mkSite` sets the options from the site: docs/hosts.md#networks.
{
  config,
  lib,
  pkgs,
  ...
}:
let
  inherit (lib)
    mkDefault
    mkIf
    mkOption
    types
    ;
  inherit (config) networking;
  cfg = config.microvm-networks;
  script = import ../../lib/scripts.nix { inherit lib; } "host-networks";
  cardChecks = import ../../lib/cardChecks.nix {
    module = "microvm-networks";
    units = config.systemd.network.networks;
  };

  made = import ../../lib/networks.nix {
    inherit lib cfg;
    inherit (networking) useDHCP;
    lan = if config.microvm-bridge.enable or false then config.microvm-bridge else null;
    stated = interface: config.systemd.network.networks."40-${interface}" or { };
    # systemd-networkd-wait-online fails if it has no interface to wait for.
    isOnline = if networking.useNetworkd then "no" else "no-carrier";
  };
  isUsed = cfg.networks != { } || cfg.bonds != { } || cfg.uplink != null;
  plan = builtins.toFile "microvm-networks-plan" made.plan;
  ours = map ({ name, ... }: name) made.interfaces ++ [ "vn-*" ];
  unitsOf = key: lib.mkMerge (map (part: part.${key} or { }) made.units);
  withoutNull =
    set: removeAttrs set (builtins.filter (key: set.${key} == null) (builtins.attrNames set));

  path = [
    pkgs.iproute2
    pkgs.nftables
  ];
  # A shutdown does not stop these units, so the network remains.
  service =
    unit: commands:
    unit
    // {
      inherit path;
      wantedBy = [ "multi-user.target" ];
      unitConfig.DefaultDependencies = false;
      serviceConfig = builtins.mapAttrs (_: words: "/bin/sh ${script} ${words}") commands // {
        Type = "oneshot";
        RemainAfterExit = true;
      };
    };
  firewall = import ../../lib/firewall.nix {
    inherit lib networking;
    inherit (made) bridges;
    module = "microvm-networks";
  };

  interface = types.strMatching "[A-Za-z0-9_][A-Za-z0-9_.-]{0,14}";
  address = types.strMatching "[0-9a-f.:]+";
  cidr = types.strMatching "[0-9a-f.:]+/[0-9]+";
  port = types.ints.between 1 65535;

  required = type: example: description: mkOption { inherit type example description; };
  withDefault =
    default: type: example: description:
    required type example description // { inherit default; };
  list = type: withDefault [ ] (types.listOf type);
  optional = type: withDefault null (types.nullOr type);
  flag = withDefault false types.bool true;
  submodule = options: types.submodule { inherit options; };

  gateways = list address [ "192.0.2.1" ] "Default gateways of the host, in any network.";

  forward = submodule {
    protocol = withDefault "tcp" (types.enum [ "tcp" "udp" ]) "udp" "The protocol.";
    port = required port 6443 "The port of the host.";
    to = required address "10.0.0.21" "The address of the VM.";
    toPort = required port 6443 "The port of the VM.";
  };

  network = submodule {
    kind = required (types.enum [ "bridge" "vlan" "nat" "routed" ]) "nat" "As in the site.";
    bridge = optional interface "br-private" "Its bridge. null for a routed network.";
    nic = optional interface "eno2" "The port of the bridge, or the card of the VLAN.";
    id = optional (types.ints.between 1 4094) 20 "The ID of the VLAN.";
    addresses = list cidr [ "10.0.0.1/24" ] ''
      The addresses of the host on the bridge. Those of a nat network also state what is translated.
      With one of 169.254.0.0/17, the host only reaches its own VMs there.
    '';
    inherit gateways;
    forward = list forward [ { port = 80; to = "10.0.0.21"; toPort = 80; } ] ''
      Ports of the host that lead into a nat network.
    '';
    allowFrom = list (types.strMatching "[a-z0-9.:/-]+") [ "192.0.2.0/24" ] ''
      The other nat networks and the addresses that may connect into a nat network.
    '';
    advertise = flag "Whether the host announces the IPv6 prefix of a nat network.";
    proxyArp = optional interface "eno1" "The interface on which the host answers for routed VMs.";
    ipv6 = withDefault true types.bool false ''
      Whether a routed network has VMs with IPv6. The host then forwards IPv6.
    '';
  };

  bond = submodule {
    nics = required (types.listOf interface) [ "eno1" "eno2" ] "Its cards.";
    mode = withDefault "active-backup" types.str "802.3ad" "Mode= of systemd.netdev.";
  };

  uplink = submodule {
    nic = required interface "eno1" "The card or the bond.";
    addresses = list cidr [ "203.0.113.5/32" ] "Static addresses.";
    dhcp = flag "Whether the host gets an IPv4 address by DHCP, for the MAC of the card.";
    inherit gateways;
    nameservers = list address [ "192.0.2.53" ] "Name servers.";
  };

  # networkd applies only the first unit of a card. Ours would drop the addresses of another one.
  rivalsOf =
    nic:
    let
      all = config.systemd.network.networks;
      isRival =
        name:
        !(builtins.elem name [ "10-${nic}" "40-${nic}" ])
        && all.${name}.enable or true
        && builtins.elem (all.${name}.matchConfig.Name or null) [ nic [ nic ] ];
    in
    lib.unique (cardChecks.earlier nic ++ builtins.filter isRival (builtins.attrNames all));
  checksOfTrunk = nic: [
    {
      assertion = rivalsOf nic == [ ];
      message =
        "microvm-networks: the unit with the VLANs of ${nic} competes with "
        + "${toString (rivalsOf nic)} in systemd.network.networks; move the addresses of ${nic} "
        + "to microvm-networks.uplink or networking.interfaces.${nic}, and remove that unit.";
    }
    {
      assertion = !networking.networkmanager.enable || (networking.interfaces or { }) ? ${nic};
      message =
        "microvm-networks: ${nic} has VLANs, so NetworkManager no longer configures it; state its "
        + "addresses in networking.interfaces.${nic}, or set useDHCP there.";
    }
  ];

  isComplete =
    one:
    (one.bridge == null) == (one.kind == "routed")
    && (one.nic != null) == (one.kind == "bridge" || one.kind == "vlan")
    && (one.id != null) == (one.kind == "vlan");
in
{
  imports = [ { networking = mkIf isUsed firewall; } ];

  options.microvm-networks = {
    networks = withDefault { } (types.attrsOf network) { public.kind = "routed"; } ''
      The named networks, by their names in the site. If one is missing or differs, the preview
      prints its definition.
    '';
    bonds = withDefault { } (types.attrsOf bond) { bond0.nics = [ "eno1" "eno2" ]; } ''
      Bonds by name.
    '';
    uplink = optional uplink { nic = "eno1"; dhcp = true; } ''
      The host's own addresses. They are on the bridge of microvm-bridge if that is enabled, and
      otherwise on the card. null leaves them to other modules.
    '';
    interfaces = list types.raw [ ] "The interfaces that this module configures." // {
      internal = true;
    };
  };

  config = mkIf isUsed {
    assertions =
      map (one: {
        assertion = isComplete one;
        message =
          "microvm-networks: ${one.name} does not fit its kind ${one.kind}; set bridge unless it "
          + "is routed, nic only for bridge and vlan, and id only for vlan.";
      }) made.networks
      ++ builtins.concatMap checksOfTrunk made.trunks
      ++ builtins.concatMap ({ card, master }: cardChecks.ofPort card master) made.attached
      ++ [
        {
          assertion = !(networking.nftables.enable && networking.nftables.flushRuleset);
          message =
            "microvm-networks: networking.nftables.flushRuleset deletes the rules of these "
            + "networks when the firewall changes; set it to false and move your rules to "
            + "networking.nftables.tables.";
        }
      ];

    warnings = builtins.concatMap cardChecks.doubts (
      made.trunks ++ map ({ card, ... }: card) made.attached
    );

    microvm-networks = { inherit (made) interfaces; };

    # The provider compares this file with the site.
    environment.etc."microvm-networks.json".text = builtins.toJSON (
      map (one: withoutNull (removeAttrs one [ "ipv6" ])) made.networks
    );
    environment.systemPackages = [ pkgs.nftables ];

    # Otherwise, systemd-sysctl switches them off again. Two definitions with the same priority
    # conflict even if they agree, and NixOS uses 97 to 99 for Tailscale, Docker and its own NAT.
    boot.kernel.sysctl = builtins.listToAttrs (
      map (setting: {
        name = builtins.replaceStrings [ "/" "." ] [ "." "/" ] setting;
        value = lib.mkOverride 77 1;
      }) made.settings
      # A routed VM must not become the router of the host, also without our rules.
      ++ lib.optional (builtins.any (one: one.kind == "routed") made.networks) {
        name = "net.ipv6.conf.vn-*.accept_ra";
        value = mkDefault 0;
      }
    );

    networking = {
      # A host that only gains bridges without a card keeps the program that configures its cards.
      useNetworkd = mkIf made.ownsCards (mkDefault true);
      dhcpcd.denyInterfaces = ours;
      networkmanager.unmanaged = map (name: "interface-name:${name}") ours;
      # For `filterForward`. Our own table rejects what may not enter a nat network.
      firewall.extraForwardRules = lib.concatMapStringsSep "\n" (
        name: "iifname \"${name}\" accept\noifname \"${name}\" accept"
      ) (made.natBridges ++ [ "vn-*" ]);
    };

    systemd.network = {
      enable = mkIf (made.units != [ ]) true;
      config.networkConfig.ManageForeignRoutingPolicyRules = mkDefault false;
      netdevs = unitsOf "netdevs";
      links = unitsOf "links";
      networks = lib.mkMerge [
        (unitsOf "networks")
        {
          # The runner of a VM connects its tap.
          "10-microvm-named-ports" = {
            matchConfig.Name = "vn-*";
            linkConfig.Unmanaged = true;
          };
        }
      ];
    };

    systemd.services = {
      systemd-networkd = mkIf (made.units != [ ]) {
        # As in microvm-bridge: a new plan restarts networkd once, and the host stays reachable.
        stopIfChanged = false;
        inherit path;
        serviceConfig.ExecStartPre = [ "-+/bin/sh ${script} release ${plan}" ];
      };

      systemd-sysctl = mkIf (builtins.elem "net/ipv6/conf/all/forwarding" made.settings) {
        inherit path;
        serviceConfig.ExecStartPre = [ "-/bin/sh ${script} keep-routers" ];
      };

      # A unit of its own, so the locks remain if microvm-networks fails or is stopped.
      microvm-networks-locks =
        service
          {
            description = "Isolation of the networks of MicroVMs";
            before = [
              "systemd-networkd.service"
              "microvm-networks.service"
            ];
            reloadIfChanged = true;
          }
          {
            ExecStart = "lock ${plan}";
            ExecReload = "lock ${plan}";
            ExecStop = "unlock";
          };

      microvm-networks =
        service
          {
            description = "Rules and settings of the networks of MicroVMs";
            after = [
              "systemd-networkd.service"
              "systemd-sysctl.service"
            ];
            before = [ "network-online.target" ];
            # Only a system without this unit stops it.
            reloadIfChanged = true;
          }
          {
            ExecStart = "apply ${plan}";
            ExecReload = "reload ${plan}";
            ExecStop = "remove";
          };

      # A switch reloads microvm-networks before it restarts networkd, and starts this one after.
      microvm-networks-links = service {
        description = "Rules and settings of new networks of MicroVMs";
        after = [
          "systemd-networkd.service"
          "microvm-networks.service"
        ];
      } { ExecStart = "apply ${plan}"; };
    };
  };
}
