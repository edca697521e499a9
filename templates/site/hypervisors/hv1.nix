# The hypervisor hv1, except for its hardware. `up` replaces the whole configuration of the
# host with it, so add the users and services that you want to keep.
{
  imports = [ ./hv1-hardware.nix ];

  # Copy this value from the host's current configuration. Do not set it to the current release.
  system.stateVersion = "26.11";

  boot.loader.systemd-boot.enable = true;
  boot.loader.efi.canTouchEfiVariables = true;

  # If the default route uses a card that is not in the bridge:
  # microvm-bridge.gateway = null;
}
