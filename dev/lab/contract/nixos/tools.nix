# The template's shell for each platform, and the versions of the programs that users get.
#
# nixpkgs, microvm, k0s  the directories of the inputs
{
  nixpkgs,
  microvm,
  k0s,
}:
let
  inherit (import ./inputs.nix { inherit nixpkgs microvm k0s; }) callFlake inputs;
  pkgs = inputs.nixpkgs.legacyPackages.x86_64-linux;

  flake = callFlake (toString ../../../../templates/site) (
    inputs
    // {
      site = throw "the shell does not depend on the site";
      pulumi-microvm = (import ../../../../flake.nix).outputs { };
    }
  );
in
{
  inherit (inputs.nixpkgs.lib.trivial) release;
  versions = builtins.mapAttrs (_: package: package.version) {
    inherit (pkgs) restic pulumi;
    node = pkgs.nodejs;
    flux = pkgs.fluxcd;
    helm = pkgs.kubernetes-helm;
  };
  shells = builtins.mapAttrs (_: shells: {
    inherit (shells.default) drvPath;
    packages = map (package: package.name) shells.default.nativeBuildInputs;
  }) flake.devShells;
}
