# Evaluates a repository that init has written, with real inputs and without a store.
#
# nixpkgs, microvm, k0s  the directories of the inputs
# repository             it has the modules of this checkout in vendor/, and its site in .site/
{
  nixpkgs,
  microvm,
  k0s,
  repository,
}:
let
  inherit (import ./inputs.nix { inherit nixpkgs microvm k0s; }) callFlake inputs;
  inherit (inputs.nixpkgs) lib;

  flake = callFlake repository (
    inputs
    // {
      site = "${repository}/.site";
      pulumi-microvm = callFlake "${repository}/vendor/pulumi-microvm" { };
    }
  );

  # The folders that a user makes beside a configuration.nix, as init tells them to.
  kept = builtins.mapAttrs (
    name: _:
    import "${nixpkgs}/nixos" {
      system = null;
      configuration = "${repository}/.kept/${name}/configuration.nix";
    }
  ) (builtins.readDir "${repository}/.kept");

  factsOf =
    _: { config, pkgs, ... }:
    let
      bridge = config.systemd.network.networks."10-br0" or { };
    in
    {
      inherit (config) warnings;
      inherit (config.system.build.toplevel) drvPath;
      inherit (pkgs.stdenv.hostPlatform) system;
      addresses = lib.unique (bridge.address or [ ]);
      gateways = bridge.gateway or [ ];
      inherit (config.services.openssh) ports;
      keys = builtins.mapAttrs (_: user: user.openssh.authorizedKeys.keys) config.users.users;
      networkd = builtins.attrNames config.systemd.network.networks;
      hasResolved = config.services.resolved.enable;
      inherit (config.networking.networkmanager) unmanaged;
      sudo = config.security.sudo.configFile;
    };
in
builtins.mapAttrs factsOf (flake.nixosConfigurations // kept)
