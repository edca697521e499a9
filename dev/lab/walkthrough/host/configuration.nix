# hv1 as its installer has left it: DHCP, a boot loader and SSH. It knows nothing of VMs.
{
  imports = [
    ./hardware-configuration.nix
    ./machine.nix
  ];

  boot.loader.systemd-boot.enable = true;
  boot.loader.efi.canTouchEfiVariables = true;

  networking.hostName = "hv1";
  services.openssh.enable = true;

  system.stateVersion = "26.11";
}
