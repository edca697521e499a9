# The real inputs as flakes, from their directories. Nothing is fetched or copied to a store.
{
  nixpkgs,
  microvm,
  k0s,
}:
rec {
  callFlake =
    directory: given:
    let
      self = (import "${directory}/flake.nix").outputs (given // { inherit self; }) // {
        outPath = directory;
      };
    in
    self;
  inputs = {
    nixpkgs = callFlake nixpkgs { };
    microvm = callFlake microvm {
      inherit (inputs) nixpkgs;
      spectrum = throw "only VMs with graphics need spectrum";
    };
    k0s-nix = callFlake k0s { inherit (inputs) nixpkgs; };
  };
}
