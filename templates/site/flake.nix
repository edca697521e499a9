# A site. stacks/prod.yaml describes which VM runs on which hypervisor. This flake describes their
# systems.
{
  description = "Our Kubernetes on microVMs";

  inputs = {
    nixpkgs.url = "github:NixOS/nixpkgs/nixos-26.11";

    microvm.url = "github:microvm-nix/microvm.nix";
    microvm.inputs.nixpkgs.follows = "nixpkgs";

    k0s-nix.url = "github:nix-community/k0s-nix";
    k0s-nix.inputs.nixpkgs.follows = "nixpkgs";

    # Replace the URL with the location of pulumi-microvm. The tag is the npm package's version.
    pulumi-microvm.url = "git+https://git.example.org/platform/pulumi-microvm?ref=refs/tags/v0.19.0";

    # Each preview overrides this input with the stack's site file. Leave the site in ./site empty:
    # a stale copy could reach a host.
    site.url = "path:./site";
    site.flake = false;
  };

  outputs =
    {
      nixpkgs,
      microvm,
      k0s-nix,
      pulumi-microvm,
      site,
      ...
    }:
    let
      systems = pulumi-microvm.lib.mkSite {
        inherit
          nixpkgs
          microvm
          k0s-nix
          site
          ;
        modules = {
          all = ./modules/all.nix;
          guests = ./modules/guest.nix;
          hosts = ./modules/host.nix;
          roles.worker = ./modules/worker.nix;

          # The system of the hypervisor NAME is built here if hypervisors/NAME.nix exists.
          hypervisors = ./hypervisors;
        };
      };
    in
    {
      inherit (systems) nixosConfigurations pulumiMicrovm;

      devShells =
        nixpkgs.lib.genAttrs
          [
            "x86_64-linux"
            "aarch64-linux"
            "aarch64-darwin"
          ]
          (platform: {
            default = pulumi-microvm.lib.mkDevShell nixpkgs.legacyPackages.${platform};
          });
    };
}
