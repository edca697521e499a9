# Systems with different settings of `nixpkgs`: whether they share `pkgs`, and what they build.
#
# nixpkgs, microvm, k0s  the directories of the inputs
# site                   a directory with the template's site.json
{
  nixpkgs,
  microvm,
  k0s,
  site,
}:
let
  inherit (import ./inputs.nix { inherit nixpkgs microvm k0s; }) inputs;
  inherit (inputs.nixpkgs) lib;
  template = ../../../../templates/site;

  # The name of htop shows which overlays were applied, and in which order.
  marking = mark: _: prev: {
    htop = prev.htop.overrideAttrs (old: {
      pname = "${old.pname}-${mark}";
    });
  };
  common = [
    { nixpkgs.overlays = [ (marking "a") ]; }
    { nixpkgs.overlays = [ (marking "b") ]; }
    { nixpkgs.config.allowUnfree = true; }
  ];

  systemOf =
    name: all: own:
    (import ../../../../nixos/lib/mkSite.nix (
      inputs
      // {
        inherit site;
        modules = {
          all = [ (template + "/modules/all.nix") ] ++ all;
          guests = template + "/modules/guest.nix";
          hosts = template + "/modules/host.nix";
          hypervisors = template + "/hypervisors";
          machines.kw1 = own;
        };
      }
    )).nixosConfigurations.${name};

  withoutSharing =
    system:
    system.extendModules {
      modules = [ { disabledModules = [ { key = "pulumi-microvm/sharedPkgs"; } ]; } ];
    };

  factsOf = system: {
    isShared = builtins.any (
      { file, value }: baseNameOf file == "sharedPkgs.nix" && value.pkgs.condition
    ) system.options._module.args.definitionsWithLocations;
    pkgs = pkgsOf system;
    pkgsAlone = pkgsOf (withoutSharing system);
  };
  pkgsOf = { pkgs, ... }: {
    inherit (pkgs.htop) pname drvPath;
    inherit (pkgs.config) allowUnfree;
  };
  # A runner contains its system.
  pathOf = { config, ... }: (config.microvm.declaredRunner or config.system.build.toplevel).drvPath;
  withPaths =
    system:
    factsOf system
    // {
      path = pathOf system;
      pathAlone = pathOf (withoutSharing system);
    };
  worker = systemOf "kw1";
in
{
  worker = withPaths (worker [ ] [ ]);
  hypervisor = withPaths (systemOf "hv1" [ ] [ ]);
  common = withPaths (worker common [ ]);
  own = withPaths (
    worker common (
      { machine, ... }:
      {
        nixpkgs.overlays = [ (marking machine.name) ];
        nixpkgs.config.allowBroken = true;
      }
    )
  );
  forced = factsOf (worker common { nixpkgs.config = lib.mkForce { allowUnfree = false; }; });
  configOfPkgs = factsOf (
    worker common (
      { pkgs, ... }: { nixpkgs.config.permittedInsecurePackages = [ pkgs.hello.name ]; }
    )
  );
  arm = factsOf (worker [ ] { nixpkgs.hostPlatform = "aarch64-linux"; });
  cross = factsOf (worker [ ] { nixpkgs.buildPlatform = "aarch64-linux"; });
  argument = factsOf (
    worker [ ] {
      _module.args.pkgs = lib.mkOverride 99 (
        inputs.nixpkgs.legacyPackages.x86_64-linux.extend (marking "d")
      );
    }
  );
  given = factsOf (
    worker [ ] { nixpkgs.pkgs = inputs.nixpkgs.legacyPackages.x86_64-linux.extend (marking "c"); }
  );
}
