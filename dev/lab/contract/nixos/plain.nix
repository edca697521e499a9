# The names of the packages on the PATH of a NixOS that has only sshd.
#
# nixpkgs  the directory of the input
{ nixpkgs }:
let
  nixos = import "${nixpkgs}/nixos" {
    system = "x86_64-linux";
    configuration.services.openssh.enable = true;
  };
in
map (package: package.name or "") nixos.config.environment.systemPackages
