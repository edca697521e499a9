# The systems of the VMs.
{
  inputs = {
    nixpkgs.url = "github:NixOS/nixpkgs/nixos-26.11";
    microvm.url = "github:microvm-nix/microvm.nix";
    microvm.inputs.nixpkgs.follows = "nixpkgs";
    k0s-nix.url = "github:nix-community/k0s-nix";
    k0s-nix.inputs.nixpkgs.follows = "nixpkgs";
    pulumi-microvm.url = "git+https://git.example.org/platform/pulumi-microvm?ref=refs/tags/v0.19.0";

    # Each preview overrides this input with the site of the stack.
    site.url = "path:./site";
    site.flake = false;
  };

  outputs =
    inputs:
    let
      systems = inputs.pulumi-microvm.lib.mkSite {
        inherit (inputs) nixpkgs microvm k0s-nix site;
        modules.guests = {
          system.stateVersion = "26.11";
        };
      };
    in
    {
      inherit (systems) nixosConfigurations pulumiMicrovm;
    };
}
