# What an installation of NixOS leaves here. init reads it; the lab builds no system from it.
{
  imports = [ ./hardware-configuration.nix ];

  boot.loader.systemd-boot.enable = true;
  services.openssh.enable = true;

  system.stateVersion = "25.11"; # Did you read the comment?
}
