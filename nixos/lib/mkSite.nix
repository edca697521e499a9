# Turns a site into the flake outputs `nixosConfigurations` and `pulumiMicrovm`. site.nix holds the
# logic.
#
# nixpkgs, microvm, k0s-nix  the user's flake inputs; k0s-nix is required if a machine has a role
# site                       the flake input `site`, a directory with site.json and hosts.json
# modules                    the user's modules, see docs/hosts.md
# system                     the platform of machines that do not set nixpkgs.hostPlatform
# specialArgs                as in nixosSystem
#
# A hypervisor without an entry in modules.hypervisors is not built. For a directory there, each
# NAME.nix is an entry, except NAME-hardware.nix.
{
  nixpkgs,
  microvm,
  k0s-nix ? null,
  site,
  modules ? { },
  system ? "x86_64-linux",
  specialArgs ? { },
}:
let
  inherit (nixpkgs) lib;
  ours = import ../modules;

  # The program caches a system by its own part of the site and its own modules, so it must not
  # depend on those of other systems here. The program adds these attributes to the site, to tell
  # our reads from those of other code: evaluation/recorder/site.nix. They do not apply to a site
  # whose `outPath` the flake has replaced.
  fileOf = name: (builtins.unsafeGetAttrPos name site).file or name;
  added = if site ? unsealed && fileOf "outPath" == fileOf "unsealed" then site else { };
  siteDirectory = added.unsealed or site;
  seal = added.seal or (result: result);
  ownModule = added.ownModule or (module: module);
  ownReadDir = added.ownReadDir or builtins.readDir;

  readJson = name: builtins.fromJSON (builtins.readFile "${siteDirectory}/${name}");

  # NAME -> NAME.nix of a directory. Git has no empty directories, so it may be missing.
  modulesIn =
    directory:
    let
      files = if builtins.pathExists directory then ownReadDir directory else { };
      entryOf =
        file:
        map (name: {
          inherit name;
          value = directory + "/${file}";
        }) (namesOf file);
      namesOf =
        file:
        let
          found = builtins.match "([a-z0-9][a-z0-9-]*)[.]nix" file;
        in
        if found == null || builtins.match ".*-hardware[.]nix" file != null then [ ] else found;
    in
    builtins.listToAttrs (builtins.concatMap entryOf (builtins.attrNames files));

  k0s =
    if k0s-nix == null then
      null
    else
      {
        imports = [ k0s-nix.nixosModules.default ];
        nixpkgs.overlays = [ k0s-nix.overlays.default ];
      };

  plan = import ./site.nix {
    inherit lib;
    modules = builtins.mapAttrs (
      kind: value: if kind == "hypervisors" && builtins.isPath value then modulesIn value else value
    ) modules;
    site = readJson "site.json";
    hosts =
      if builtins.pathExists "${siteDirectory}/hosts.json" then readJson "hosts.json" else { };
    parts = {
      inherit (ours) virtualization k0s-node;
      guest = ours.microvm-guest;
      bridge = ours.microvm-bridge;
      networks = ours.microvm-networks;
      inherit (microvm.nixosModules) microvm host;
      inherit k0s;
    };
  };

  # Only modules that all systems of a kind read anyway.
  sharedPkgsOf =
    common:
    import ./sharedPkgs.nix {
      inherit nixpkgs microvm;
      modules = [ k0s ] ++ lib.toList (modules.all or [ ]) ++ lib.toList common;
    };
  sharedPkgs = {
    machines = sharedPkgsOf (modules.guests or [ ]);
    hypervisors = sharedPkgsOf (modules.hosts or [ ]);
  };

  evaluate =
    kind: machine:
    lib.nixosSystem {
      inherit specialArgs;
      modules = map ownModule machine.modules ++ [
        # Yields to the mkDefault of a hardware-configuration.nix.
        { nixpkgs.hostPlatform = lib.mkOverride 1250 system; }
        sharedPkgs.${kind}
      ];
    };

  systems = builtins.mapAttrs (kind: builtins.mapAttrs (_: evaluate kind)) plan;
  inherit (import ./output.nix { inherit (microvm.lib) buildRunner; }) pulumiMicrovm;
in
seal {
  nixosConfigurations = systems.hypervisors // systems.machines;
  # Not from `systems`, which would keep each system in memory until Nix ends.
  pulumiMicrovm = pulumiMicrovm evaluate plan;
}
