# The stand-ins of evaluate.nix as flake inputs whose systems have real derivations. A system also
# has the value of the option `facts`, so a test can put anything into it.
let
  inherit (import ./evaluate.nix) inputs lib;

  real =
    fake: facts:
    derivation {
      name = fake.pname;
      system = "x86_64-linux";
      builder = "/bin/false";
      of = builtins.hashString "sha256" fake.outPath;
      # A derivation of its own, as a unit or a file of /etc is.
      facts = derivation {
        name = "facts";
        system = "x86_64-linux";
        builder = "/bin/false";
        text = builtins.toJSON facts;
      };
    };

  nixosSystem =
    { modules, specialArgs, ... }@arguments:
    let
      ours = {
        _module.args = specialArgs;
        options.facts = lib.mkOption {
          type = lib.types.attrsOf lib.types.raw;
          default = { };
        };
      };
      fake = inputs.nixpkgs.lib.nixosSystem (arguments // { modules = modules ++ [ ours ]; });
      inherit (fake) config;
    in
    fake
    // {
      pkgs = fake.pkgs // {
        closureInfo = paths: real (fake.pkgs.closureInfo paths) { };
      };
      config = config // {
        system = config.system // {
          build = config.system.build // {
            toplevel = real config.system.build.toplevel config.facts;
          };
        };
        microvm = config.microvm // {
          declaredRunner = real config.microvm.declaredRunner { };
        };
      };
    };
in
inputs.microvm
// {
  inherit (inputs.k0s-nix) overlays;
  nixosModules = inputs.microvm.nixosModules // inputs.k0s-nix.nixosModules;
  lib =
    inputs.nixpkgs.lib
    // inputs.microvm.lib
    // {
      inherit nixosSystem;
      # Code outside the repository, which no analysis of the repository sees.
      nameOf = toString;
      readBeside = file: name: builtins.readFile (dirOf file + "/${name}");
    };
}
