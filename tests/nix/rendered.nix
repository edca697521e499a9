# The files that our modules generate for the networks and the members of a site, as NixOS writes
# them. The lab runs them with the real systemd.
#
# site, hosts  the parsed site.json and hosts.json
# module       a further module of each host
# guestModule  a further module of each VM
{
  site,
  hosts,
  module ? { },
  guestModule ? { },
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
  systems = t.systems site {
    hypervisors = mapAttrs ofHost site.hypervisors;
    guests = guestModule;
  };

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
      # With the strict filter, which drops more than the default of NixOS 26.11.
      firewall = import ./firewall.nix {
        inherit (config.networking) nftables;
        firewall = config.networking.firewall // { checkReversePath = "strict"; };
      };
      access = (import ../../nixos/lib/access.nix config).network or null;
    };

  # What a worker with a kernel of its own has below /etc. The lab has its own unit of k0s.
  workerFiles =
    config:
    let
      inherit (config) boot systemd;
      inherit (config.environment) etc;
      inherit (systemd.services) k0s;
      each = names: files: builtins.foldl' (all: name: all // files name) { } names;
      text = lib.concatMapStringsSep "" (line: "${line}\n");
      scriptUnit =
        file:
        let
          unit = systemd.services.${builtins.head (builtins.split "[.]" file)};
          start.ExecStart = "/bin/sh -e /etc/unit-scripts/${file}";
        in
        {
          "unit-scripts/${file}" = unit.script;
          "systemd/system/${file}" = service unit + section "Service" start;
        }
        // each unit.wantedBy (target: {
          "systemd/system/${target}.d/${file}.conf" = section "Unit" { Wants = file; };
        });
    in
    each (builtins.filter (name: etc.${name}.text != null) (attrNames etc)) (name: {
      ${name} = etc.${name}.text;
    })
    // each (attrNames systemd.targets) (
      name:
      with systemd.targets.${name};
      each wants scriptUnit
      // {
        "systemd/system/${name}.target" = section "Unit" (unitConfig // { Wants = wants; });
      }
    )
    // {
      "modprobe.d/nixos.conf" = boot.extraModprobeConfig;
      "modules-load.d/nixos.conf" = text boot.kernelModules;
      "sysctl.d/60-nixos.conf" = text (
        map (key: "${key}=${toString boot.kernel.sysctl.${key}}") (attrNames boot.kernel.sysctl)
      );
      "systemd/networkd.conf" = section "Network" systemd.network.config.networkConfig;
      "systemd/system/k0s.service.d/modules.conf" = section "Unit" {
        Wants = k0s.wants;
        After = k0s.after;
      };
    };

  # systemd-nspawn calls the card of a guest host0.
  machine =
    name: config:
    let
      inherit (config.systemd.network) networks netdevs;
      inherit (config.networking) nftables;
      unit = networks."10-site";
      card = unit // {
        matchConfig.Name = "host0";
        linkConfig = unit.linkConfig // {
          inherit (unit.matchConfig) MACAddress;
        };
      };
      table = name: with nftables.tables.${name}; "table ${family} ${name} {\n${content}}\n";
    in
    {
      unit = network card;
      # Below /etc, with the units of guestModule.
      network =
        filesOf "network" network (networks // { "10-site" = card; })
        // filesOf "netdev" netdev netdevs;
      tables = lib.optionalString nftables.enable (
        lib.concatMapStringsSep "" table (attrNames nftables.tables)
      );
      tap = (builtins.head config.microvm.interfaces).id;
      tapUp = config.microvm.binScripts.tap-up or "";
      tapDown = config.microvm.binScripts.tap-down or "";
    }
    // lib.optionalAttrs (config.systemd.services ? k0s) {
      files = workerFiles config;
      containerd.files = removeAttrs (workerFiles config) (
        builtins.filter (path: !(lib.hasPrefix "k0s/containerd.d/" path)) (
          attrNames (workerFiles config)
        )
      );
      inherit (config.systemd) ctrlAltDelUnit;
      k0sConfiguration = config.environment.etc."k0s/k0s.yaml".source.value;
      k0sArguments =
        builtins.match ".*K0S_TOKEN_ARGUMENT(.*)"
          config.systemd.services.k0s.serviceConfig.ExecStart;
    };
in
{
  hypervisors = mapAttrs hypervisor systems.hypervisors;
  machines = mapAttrs machine systems.machines;
}
