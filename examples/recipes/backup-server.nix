# restic's REST server, as the bucket of the backups: docs/backups.md#a-server-on-nixos.
# It refuses everybody until htpasswd has added a user. Do not put the password here, because
# every user of the machine can read the Nix store.
{ pkgs, ... }:
{
  services.restic.server = {
    enable = true;
    listenAddress = "192.0.2.5:8000";   # only its address in your LAN
    dataDir = "/var/lib/restic";        # on a disk with room for all backups, and not in /home
    privateRepos = true;                # each user gets a directory of the same name
  };
  networking.firewall.allowedTCPPorts = [ 8000 ];
  environment.systemPackages = [ pkgs.apacheHttpd pkgs.restic ];   # the first has htpasswd
}
