# What the module microvm-networks configures: the units of systemd-networkd, and the plan for
# provider/scripts/hosts/host-networks.sh.
#
# cfg        the options microvm-networks
# lan        the options microvm-bridge. null without a bridge for the LAN
# stated     interface -> its unit from NixOS's own options, or { }
# useDHCP    NixOS uses DHCP on a card that has no unit
# isOnline   RequiredForOnline of a bridge without a card
#
# - The host's system has the networks, and the VM's runner connects its tap. So a route exists
#   exactly while its VM runs, a rollback of the VM restores it, and a new VM needs no switch. A
#   route in the host's system would vanish at the start of an `up`, before its member has left.
# - These taps are called `vn-NAME`, because systemd-networkd puts each `vm-*` into the LAN. The
#   alias of a tap records how it was connected. Drift is a difference from that, not from the site,
#   so a running VM never moves between networks.
# - Each VLAN has its own bridge. With one filtering bridge, systemd-networkd has left ports in
#   wrong VLANs (systemd#5716, #29975).
# - A host without an address in a network has a route to each of its VMs, not to the network. That
#   would divert its traffic with other machines there, such as the operator's.
{
  lib,
  cfg,
  lan,
  stated,
  useDHCP,
  isOnline,
}:
let
  inherit (builtins)
    any
    attrNames
    concatMap
    concatStringsSep
    elem
    filter
    match
    stringLength
    substring
    ;
  inherit (lib) optional optionalAttrs optionals;
  inherit (cfg) uplink;

  named = set: map (name: set.${name} // { inherit name; }) (attrNames set);
  networks = named cfg.networks;
  bonds = named cfg.bonds;
  ofKind = kinds: filter ({ kind, ... }: elem kind kinds) networks;
  bridged = filter ({ bridge, ... }: bridge != null) networks;
  vlans = ofKind [ "vlan" ];
  isIPv6 = text: match ".*:.*" text != null;
  isLinkLocal = text: match "169[.]254[.].*" text != null;
  isUnnumbered = { addresses, ... }: any isLinkLocal addresses;

  # contract/resources/network.ts derives the same name.
  portOf =
    one:
    let
      plain = "${one.nic}.${toString one.id}";
    in
    if one.kind != "vlan" then
      one.nic
    else if stringLength plain <= 15 then
      plain
    else
      "${substring 0 10 one.bridge}.${toString one.id}";

  unit = name: settings: {
    networks."10-${name}" = {
      matchConfig.Name = name;
    }
    // settings;
  };
  netdev = name: kind: settings: {
    netdevs."10-${name}" = {
      netdevConfig = {
        Name = name;
        Kind = kind;
      };
    }
    // settings;
  };
  portUnit =
    name: master:
    unit name {
      networkConfig = master // {
        KeepConfiguration = "no";
      };
      linkConfig.RequiredForOnline = "no";
    };
  # A rented server has a /32, so its gateway is in none of its networks.
  routesVia = map (gateway: {
    Gateway = gateway;
    GatewayOnLink = true;
  });

  ofBridge = one: [
    (netdev one.bridge "bridge" { })
    (unit one.bridge {
      address = filter (text: !isLinkLocal text) one.addresses;
      # To detect conflicts, networkd would remove it at a restart, and the routes to the VMs too.
      addresses = map (text: {
        Address = text;
        DuplicateAddressDetection = "none";
      }) (filter isLinkLocal one.addresses);
      routes = routesVia one.gateways;
      ipv6Prefixes = optionals one.advertise (
        map (prefix: { Prefix = prefix; }) (filter isIPv6 one.addresses)
      );
      networkConfig = {
        DHCP = "no";
        # A VM must not become the router of the host.
        IPv6AcceptRA = false;
        IPv6SendRA = one.advertise;
        LinkLocalAddressing = if any isIPv6 one.addresses then "ipv6" else "no";
        ConfigureWithoutCarrier = true;
        KeepConfiguration = "no";
      };
      linkConfig.RequiredForOnline = if one.gateways == [ ] then isOnline else "routable";
    })
  ];
  ofPort = one: [ (portUnit (portOf one) { Bridge = one.bridge; }) ];
  ofVlan = one: [
    (netdev (portOf one) "vlan" { vlanConfig.Id = one.id; })
    { networks."10-${one.nic}".vlan = [ (portOf one) ]; }
  ];
  ofBond =
    bond:
    [
      (netdev bond.name "bond" {
        bondConfig = {
          Mode = bond.mode;
          MIIMonitorSec = "100ms";
        };
      })
    ]
    ++ map (nic: portUnit nic { Bond = bond.name; }) bond.nics;

  hasUplink = uplink != null;
  ownCards = optional (lan != null) lan.physicalNic ++ optional hasUplink uplink.nic;
  ports = map portOf (ofKind [
    "bridge"
    "vlan"
  ]);

  # networkd applies only the first unit of an interface, so ours repeats what NixOS would set.
  trunks = lib.unique (filter (nic: !(elem nic (ownCards ++ ports))) (map (one: one.nic) vlans));
  # Its default of DHCP applies only to physical cards.
  isBareBond = nic: cfg.bonds ? ${nic} && stated nic == { };
  dhcpOf =
    nic:
    let
      own = stated nic;
      value = own.networkConfig.DHCP or own.DHCP or null;
    in
    if value != null then
      value
    else if own == { } && useDHCP && !(isBareBond nic) then
      "yes"
    else
      "no";
  ofTrunk =
    nic:
    unit nic {
      address = (stated nic).address or [ ];
      routes = (stated nic).routes or [ ];
      vlan = (stated nic).vlan or [ ];
      networkConfig = {
        DHCP = dhcpOf nic;
      }
      // optionalAttrs (isBareBond nic) { IPv6AcceptRA = lib.mkDefault false; };
    };

  hostLink = if lan != null then lan.name else uplink.nic;
  lease = optionalAttrs uplink.dhcp { dhcpV4Config.ClientIdentifier = "mac"; };
  ofUplink = {
    address = uplink.addresses;
    routes = routesVia uplink.gateways;
    dns = uplink.nameservers;
  }
  // lease;
  ofCard = unit uplink.nic (
    ofUplink
    // {
      vlan = (stated uplink.nic).vlan or [ ];
      networkConfig = {
        DHCP = if uplink.dhcp then "ipv4" else "no";
        KeepConfiguration = "no";
      };
    }
  );
  takesMac = hasUplink && lan != null && uplink.dhcp;
  ofLan = [
    { networks."10-${lan.name}" = ofUplink; }
  ]
  ++ optional takesMac {
    networks."10-${lan.name}".networkConfig.DHCP = lib.mkForce "ipv4";
    # Neither networkd nor udev gives it a MAC of its own.
    netdevs."10-${lan.name}".netdevConfig = {
      # NixOS requires these two in each definition.
      Name = lan.name;
      Kind = "bridge";
      MACAddress = "none";
    };
    links."10-${lan.name}" = {
      matchConfig.OriginalName = lan.name;
      linkConfig.MACAddressPolicy = "none";
    };
  };

  routes = ofKind [
    "nat"
    "routed"
  ];
  routesIPv6 = one: if one.kind == "routed" then one.ipv6 else any isIPv6 one.addresses;
  settings = lib.unique (
    optional (routes != [ ]) "net/ipv4/conf/all/forwarding"
    ++ optional (any routesIPv6 routes) "net/ipv6/conf/all/forwarding"
    ++ concatMap (
      one: optional (one.proxyArp != null) "net/ipv4/conf/${one.proxyArp}/proxy_arp"
    ) routes
    # Otherwise, the host answers there for the addresses of its other interfaces.
    ++ map (one: "net/ipv4/conf/${one.bridge}/arp_ignore") (filter isUnnumbered bridged)
  );

  # The first form holds before the bridge exists, and the second after it has left the site.
  locksOf = bridge: cidr: [ "dst ${cidr}" "dst ${cidr} dev ${bridge}" ];
  locks =
    concatMap (one: concatMap (locksOf one.bridge) one.addresses) (ofKind [ "nat" ])
    ++ map (one: "dst 0.0.0.0/0 dev ${one.bridge}") (filter isUnnumbered bridged);

  fixed = name: {
    inherit name;
    dhcp = false;
  };
  leased = dhcp: name: { inherit name dhcp; };
  members = concatMap (bond: bond.nics) bonds;
in
{
  inherit networks settings trunks;
  bridges = map (one: one.bridge) bridged;
  natBridges = map (one: one.bridge) (ofKind [ "nat" ]);
  # The interfaces that are a port of a bridge or of a bond.
  attached =
    map (one: {
      card = portOf one;
      master = one.bridge;
    }) (filter (one: one.nic != null) bridged)
    ++ concatMap (
      bond:
      map (card: {
        inherit card;
        master = bond.name;
      }) bond.nics
    ) bonds;
  ownsCards = hasUplink || ports != [ ] || bonds != [ ];

  units =
    concatMap ofBridge bridged
    ++ concatMap ofPort (filter (one: one.nic != null) bridged)
    ++ concatMap ofVlan vlans
    ++ concatMap ofBond bonds
    ++ map ofTrunk trunks
    ++ optionals hasUplink (if lan != null then ofLan else [ ofCard ]);

  # For `access` in the flake's output, and for programs that must leave them alone.
  interfaces =
    map fixed (map (one: one.bridge) bridged ++ ports ++ members)
    ++ map (nic: leased (!(elem (dhcpOf nic) [ "no" false ])) nic) trunks
    ++ optionals (hasUplink && (lan == null || takesMac)) (
      map (leased uplink.dhcp) (lib.unique [ uplink.nic hostLink ])
    );

  plan = concatStringsSep "\n" (
    map (selector: "lock ${selector}") locks
    ++ [ "rules ${builtins.toFile "microvm-networks.nft" (import ./networkRules.nix networks)}" ]
    ++ optional (lan != null) "lan ${lan.name}"
    ++ map (one: "link ${portOf one} vlan:${one.nic}") vlans
    ++ map (one: "link ${one.bridge} bridge") bridged
    ++ map (bond: "link ${bond.name} ${concatStringsSep ":" ([ bond.mode ] ++ bond.nics)}") bonds
    ++ map (one: "port ${portOf one} ${one.bridge}") (filter (one: one.nic != null) bridged)
    ++ optional takesMac "mac ${lan.name} ${uplink.nic}"
    ++ map (setting: "enable ${setting}") settings
    ++ [ "" ]
  );
}
