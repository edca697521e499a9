# The files that our modules generate for the networks of a site, as NixOS writes them. The lab runs
# them with the real systemd-networkd.
#
# site, hosts  the parsed site.json and hosts.json
# module       a further module of each host
{
  site,
  hosts,
  module ? { },
}:
let
  inherit (builtins)
    attrNames
    concatMap
    concatStringsSep
    isBool
    isList
    listToAttrs
    mapAttrs
    ;
  t = import ./evaluate.nix;
  inherit (t) lib;

  # As the template's modules/host.nix.
  ofHost = name: _: {
    imports = [ module ];
    microvm-bridge.gateway = hosts.${name}.gateway;
  };
  systems = t.systems site { hypervisors = mapAttrs ofHost site.hypervisors; };

  linesOf =
    key: value:
    if isList value then
      concatMap (linesOf key) value
    else
      [ "${key}=${if isBool value then builtins.toJSON value else toString value}\n" ];
  section =
    name: settings:
    lib.optionalString (settings != { }) (
      concatStringsSep "" (
        [ "[${name}]\n" ] ++ concatMap (key: linesOf key settings.${key}) (attrNames settings)
      )
    );
  sections = name: lib.concatMapStringsSep "" (section name);

  network =
    unit:
    section "Match" unit.matchConfig
    + section "Link" unit.linkConfig
    + section "Network" (
      unit.networkConfig
      // {
        Address = unit.address;
        Gateway = unit.gateway;
        DNS = unit.dns;
        VLAN = unit.vlan;
      }
    )
    + section "DHCPv4" unit.dhcpV4Config
    + sections "Address" unit.addresses
    + sections "Route" unit.routes
    + sections "IPv6Prefix" unit.ipv6Prefixes;
  netdev =
    unit:
    section "NetDev" unit.netdevConfig
    + section "VLAN" unit.vlanConfig
    + section "Bond" unit.bondConfig;
  link = unit: section "Match" unit.matchConfig + section "Link" unit.linkConfig;

  filesOf =
    suffix: render: units:
    listToAttrs (
      map (name: {
        name = "systemd/network/${name}.${suffix}";
        value = render units.${name};
      }) (attrNames units)
    );

  # The lab has the programs of `path` in /etc/lab-programs, under the names of their packages.
  pathOf = unit: {
    Environment =
      "PATH=/usr/local/lib/pulumi-microvm-lab/path/service"
      + lib.concatMapStringsSep "" (package: ":/etc/lab-programs/${package}") unit.path;
  };
  service =
    unit:
    section "Unit" (
      unit.unitConfig
      // {
        After = unit.after;
        Before = unit.before;
        X-ReloadIfChanged = unit.reloadIfChanged;
      }
    )
    + section "Service" (unit.serviceConfig // pathOf unit);

  hypervisor =
    _: config:
    let
      inherit (config.systemd) services;
      inherit (config.systemd.network) networks netdevs links;
    in
    {
      # Below /etc.
      files =
        filesOf "network" network networks
        // filesOf "netdev" netdev netdevs
        // filesOf "link" link links
        // lib.optionalAttrs (services ? systemd-networkd) {
          "systemd/system/systemd-networkd.service.d/modules.conf" =
            service services.systemd-networkd;
        }
        // listToAttrs (
          map (name: {
            name = "systemd/system/${name}.service";
            value = service services.${name};
          }) (builtins.filter (lib.hasPrefix "microvm-networks") (attrNames services))
        )
        // lib.optionalAttrs (services ? microvm-networks) {
          "microvm-networks.json" = config.environment.etc."microvm-networks.json".text;
        };
      firewall = import ./firewall.nix config.networking;
      access = (import ../../nixos/lib/access.nix config).network or null;
    };

  # systemd-nspawn calls the card of a guest host0.
  machine =
    name: config:
    let
      unit = config.systemd.network.networks."10-site";
    in
    {
      unit = network (
        unit
        // {
          matchConfig.Name = "host0";
          linkConfig = unit.linkConfig // {
            inherit (unit.matchConfig) MACAddress;
          };
        }
      );
      tap = (builtins.head config.microvm.interfaces).id;
      tapUp = config.microvm.binScripts.tap-up or "";
      tapDown = config.microvm.binScripts.tap-down or "";
    };
in
{
  hypervisors = mapAttrs hypervisor systems.hypervisors;
  machines = mapAttrs machine systems.machines;
}
