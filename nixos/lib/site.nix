# Maps site.json to the list of modules of each machine. Pure: it reads no path and evaluates no
# module.
#
# site     the parsed site.json, as site/siteJson.ts writes it
# hosts    the parsed hosts.json: more values for the argument `hypervisor`. They set no option
# modules  the user's modules, see docs/hosts.md
# parts    our modules and the modules of the user's inputs: guest, bridge, networks,
#          virtualization, k0s-node, microvm, host, k0s (null without k0s-nix)
{
  lib,
  site,
  parts,
  hosts ? { },
  modules ? { },
}:
let
  inherit (builtins)
    attrNames
    concatLists
    concatMap
    concatStringsSep
    elem
    filter
    isString
    mapAttrs
    removeAttrs
    split
    ;

  listOf = value: if builtins.isList value then value else [ value ];

  known = [
    "all"
    "guests"
    "hosts"
    "profiles"
    "roles"
    "machines"
    "hypervisors"
  ];
  knownRoles = [
    "controller"
    "worker"
  ];

  # All faults are reported together, so that a user can fix them in one pass.
  faults =
    if !(elem (site.version or null) [ 1 2 3 4 5 6 7 ]) then
      [
        (
          "site.json has version ${toString (site.version or "none")}; "
          + "mkSite supports version 1 to 7"
        )
      ]
    else
      map (
        key: "modules.${key} is unknown; use one of ${concatStringsSep ", " known}"
      ) (filter (key: !(elem key known)) (attrNames modules))
      ++ map (
        role: "modules.roles.${role} is not a role; use ${concatStringsSep " or " knownRoles}"
      ) (filter (role: !(elem role knownRoles)) (attrNames (modules.roles or { })))
      ++ map (
        name: "${name} is both a machine and a hypervisor; rename one of them"
      ) (filter (name: site.hypervisors ? ${name}) (attrNames site.machines))
      ++ map (
        name:
        "machine ${name} has the role ${site.machines.${name}.role}, which requires k0s-nix; "
        + "pass the input k0s-nix to mkSite"
      ) (
        filter (name: parts.k0s or null == null && site.machines.${name} ? role) (
          attrNames site.machines
        )
      );

  # Entries that select no machine, most likely because of a typo. They are only warnings: one flake
  # may serve several sites, and a site may have no worker for some time.
  unmatched =
    let
      machines = builtins.attrValues site.machines;
      targets = {
        machines = map nameInSite machines;
        profiles = map (machine: machine.profile or null) machines;
        roles = concatMap rolesOf machines;
        hypervisors = attrNames site.hypervisors;
      };
      reasonOf = {
        machines = name: "the site has no VM ${name}";
        profiles = name: "no VM in the site has the profile ${name}";
        roles = name: "no VM in the site has the role ${name}";
        hypervisors = name: "the site has no hypervisor ${name}";
      };
    in
    concatMap (
      kind:
      map (
        name:
        "mkSite: modules.${kind}.${name} is not used: ${reasonOf.${kind} name}; "
        + "correct the name, remove the entry, or ignore this if another site uses it"
      ) (filter (name: !(elem name targets.${kind})) (attrNames (modules.${kind} or { })))
    ) (attrNames targets);

  # The template's own input `site` is empty. No entry can match then.
  warnings =
    if site.machines == { } && site.hypervisors == { } then
      [
        (
          "mkSite: the site is empty, so the flake has no systems; outside Pulumi, run a preview, "
          + "and give Nix `--override-input site path:.site/STACK`"
        )
      ]
    else
      unmatched;

  # Nix has builtins.warn since 2.23.
  warn =
    builtins.warn or (message: value: builtins.trace "evaluation warning: ${message}" value);

  checked =
    result:
    if faults == [ ] then
      builtins.foldl' (value: message: warn message value) result warnings
    else
      throw "mkSite: the site cannot be built:\n  ${concatStringsSep "\n  " faults}";

  # "controller+worker" has both roles.
  rolesOf = machine: filter isString (split "[+]" (machine.role or ""));

  # The VM kw1 has the name dev-2-kw1 in a copy.
  nameInSite = machine: machine.nameInSite or machine.name;

  own = kind: name: listOf (modules.${kind}.${name} or [ ]);

  # The second address of a card with both families.
  ipv6Of = card: builtins.head (split "/" (builtins.elemAt card.addresses 1));

  # The options of a VM. The profile is not among them: it only selects modules.
  guestSettings =
    machine:
    { config, ... }:
    {
      _file = "site.json, machine ${machine.name}";
      networking = { inherit (machine) hostName; };
      microvm = {
        inherit (machine) vcpu;
        # QEMU hangs with exactly 2GiB: https://github.com/microvm-nix/microvm.nix/issues/171
        mem =
          if machine.memoryMiB == 2048 && config.microvm.hypervisor == "qemu" then
            2047
          else
            machine.memoryMiB;
      }
      // (if machine ? vsockCid then { vsock.cid = machine.vsockCid; } else { });
      microvm-guest = {
        inherit (machine)
          name
          network
          operatorKeys
          volumes
          shares
          ;
        writableStore = lib.mkIf (machine ? writableStore) machine.writableStore;
        pciDevices = lib.mkIf (machine ? pciDevices) machine.pciDevices;
        vhost = lib.mkIf (machine ? vhost) machine.vhost;
      };
    }
    // (
      if machine ? role then
        {
          k0s-node = {
            enable = true;
            inherit (machine) role;
            address = machine.network.ip;
          }
          # Sites of the first release have roles and no cluster. k0s-node warns about it.
          // lib.optionalAttrs (machine ? cluster) {
            clusterName = machine.cluster.name;
            version = machine.cluster.k0sVersion;
            mirrors = machine.cluster.mirrors or { };
            pvcBackups = machine.cluster.pvcBackups or false;
          }
          // lib.optionalAttrs (machine ? cluster.dualStack) {
            dualStack = machine.cluster.dualStack // {
              address = ipv6Of machine.network.card;
            };
          }
          # A worker gets all other settings from the controllers.
          // (
            if machine ? cluster.endpoint then
              {
                inherit (machine.cluster)
                  endpoint
                  nodeLocalLoadBalancing
                  podNetwork
                  serviceNetwork
                  ;
                apiNames = machine.cluster.sans;
                virtualIp = machine.cluster.virtualIp or { };
                backup = machine.cluster.backup or { };
                retainVolumes = machine.cluster.retainVolumes or false;
              }
            else
              { }
          );
        }
      else
        { }
    );

  guest = _: machine: {
    modules = [
      parts.microvm
      parts.guest
      (guestSettings machine)
      { _module.args.machine = removeAttrs machine [ "profile" ]; }
    ]
    ++ (
      if machine ? role then
        [
          parts.k0s
          parts.k0s-node
        ]
      else
        [ ]
    )
    ++ listOf (modules.all or [ ])
    ++ listOf (modules.guests or [ ])
    ++ (if machine ? profile then own "profiles" machine.profile else [ ])
    ++ concatMap (own "roles") (rolesOf machine)
    ++ own "machines" (nameInSite machine);
  };

  hypervisorSettings = host: {
    _file = "site.json, hypervisor ${host.name}";
    networking.hostName = lib.mkDefault host.name;
    networking.useNetworkd = lib.mkIf (!(host ? bridge)) (lib.mkDefault true);
    microvm-bridge = lib.optionalAttrs (host ? bridge) {
      enable = true;
      physicalNic = host.nic;
      name = host.bridge;
      address = host.hostIp or null;
    };
    microvm-networks = {
      uplink = lib.mkIf (host ? uplink) host.uplink;
      bonds = byName (host.bonds or [ ]);
      networks = byName (host.networks or [ ]);
    };
  };

  byName =
    all:
    builtins.listToAttrs (
      map (one: {
        inherit (one) name;
        value = removeAttrs one [ "name" ];
      }) all
    );

  hypervisor = _: host: {
    modules = [
      parts.host
      parts.bridge
      parts.networks
      parts.virtualization
      (hypervisorSettings host)
      { _module.args.hypervisor = hosts.${host.name} or { } // host; }
    ]
    ++ concatLists [
      (listOf (modules.all or [ ]))
      (listOf (modules.hosts or [ ]))
      (own "hypervisors" host.name)
    ];
  };

  # A hypervisor without a module of its own has no disks and no boot loader here, so its system is
  # built elsewhere.
  built = builtins.intersectAttrs (modules.hypervisors or { }) site.hypervisors;
in
checked {
  machines = mapAttrs guest site.machines;
  hypervisors = mapAttrs hypervisor built;
}
