# The modules of this repository, by the names that the flake exports.
{
  microvm-guest = ./microvm/guest.nix;
  microvm-bridge = ./microvm/bridge.nix;
  microvm-networks = ./microvm/networks.nix;
  virtualization = ./virtualization.nix;
  hypervisor = ./hypervisor.nix;
  k0s-node = ./k0s-node.nix;
}
