# The part of k0s-node that keeps the hostPaths of pods on a worker's disk, and reports on its
# disks: docs/apps.md#a-directory-of-the-worker.
{
  config,
  lib,
  pkgs,
  ...
}:
let
  cfg = config.k0s-node;
  scriptOf = import ../lib/scripts.nix { inherit lib; };
in
{
  config = lib.mkIf (cfg.enable && cfg.role != "controller") {
    systemd.services.k0s-host-paths = {
      description = "Mounts of the hostPaths that pods have written to";
      wantedBy = [ "multi-user.target" ];
      before = [ "k0s.service" ];
      path = [ pkgs.util-linux ];
      # Its stop copies what is still in memory, which is only right after the pods have ended.
      restartIfChanged = false;
      unitConfig.RequiresMountsFor = "/var/lib/host-paths";
      serviceConfig = {
        Type = "oneshot";
        RemainAfterExit = true;
        ExecStart = "/bin/sh ${scriptOf "host-paths-boot"} start";
        ExecStop = "/bin/sh ${scriptOf "host-paths-boot"} stop";
        # The pods get 110 s before, and the host cuts the power after 300 s.
        TimeoutStopSec = 150;
      };
    };

    systemd.services.k0s-disk-watch = {
      description = "Watch of the hostPaths of pods, and of the disks";
      # It stops before k0s, because its watch would hold up the end of an API server.
      partOf = [ "k0s.service" ];
      after = [
        "k0s.service"
        "k0s-host-paths.service"
      ];
      # A live switch starts only what the target wants.
      wantedBy = [
        "k0s.service"
        "multi-user.target"
      ];
      path = [ pkgs.util-linux ];
      serviceConfig = {
        ExecStart = "/bin/sh ${scriptOf "k0s-disk-watch"}";
        Restart = "always";
      };
    };
  };
}
