# For all hypervisors. The bridge, its card and its address come from the site file, and so does
# the argument `hypervisor`.
{
  config,
  hypervisor,
  lib,
  ...
}:
{
  services.openssh.enable = true;
  services.openssh.settings.PasswordAuthentication = false;

  # `up` logs in to the hypervisors as root, with one of ssh.operatorKeys.
  users.users.root.openssh.authorizedKeys.keys = hypervisor.operatorKeys;

  microvm-bridge.gateway = lib.mkDefault hypervisor.gateway;
  microvm-bridge.nameservers = lib.mkDefault hypervisor.nameservers;

  # Collects old systems. It deletes no generation, and so stays off if you have set options.
  nix.gc.automatic = lib.mkDefault (config.nix.gc.options == "");
  nix.gc.dates = lib.mkDefault "weekly";
}
