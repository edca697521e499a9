# The graceful shutdown of a Kubernetes node. Without it, systemd signals all containers together,
# and Ceph ends before its clients have written. With it, logind delays the shutdown while the
# kubelet ends the pods. docs/cluster.md#when-a-node-shuts-down has all time limits.
{ config, lib }:
let
  node = config.networking.hostName;

  # Each stage has the pods from its priority up to that of the next. shutdownGracePeriod has only
  # two stages, and would end the metadata servers of CephFS together with their OSDs.
  stage = priority: shutdownGracePeriodSeconds: { inherit priority shutdownGracePeriodSeconds; };
  stages = [
    (stage 0 60)
    # system-cluster-critical
    (stage 2000000000 20)
    # system-node-critical
    (stage 2000001000 30)
  ];
  seconds = builtins.foldl' (sum: one: sum + one.shutdownGracePeriodSeconds) 0 stages;

  # The kubelet merges this directory into any worker profile. A profile of our own would restart
  # the controllers, and could be missing when a worker starts.
  directory = "k0s/kubelet.conf.d";
  kubelet = builtins.toJSON {
    apiVersion = "kubelet.config.k8s.io/v1beta1";
    kind = "KubeletConfiguration";
    shutdownGracePeriodByPodPriority = stages;
    # The kubelet does not start if a profile sets these too.
    shutdownGracePeriod = "0s";
    shutdownGracePeriodCriticalPods = "0s";
  };
  # With a shorter delay, the kubelet writes a file of its own into the persistent /etc.
  logind = ''
    [Login]
    InhibitDelayMaxSec=${toString seconds}
  '';

  unit = "pulumi-microvm-shutdown";
  target = "${unit}.target";
  # These units must start at any point of a boot, and must not conflict with the shutdown.
  independent.DefaultDependencies = false;

  # The VMM must exit. QEMU and Firecracker do so at a reboot, but cloud-hypervisor boots again.
  action = if config.microvm.hypervisor or null == "cloud-hypervisor" then "poweroff" else "reboot";

  # Two drivers of the kernel compete for the power key. `button` reports it to logind.
  # `tiny_power_button` signals systemd, by default to power off without logind. With SIGINT, it
  # acts as Ctrl+Alt+Del. Neither is disabled, so the key works whichever driver gets it.
  handlesCtrlAltDel = config.systemd.ctrlAltDelUnit == target;
  sigint = "2";

  hasOwnDirectory = builtins.match ".*--config-dir.*" (config.services.k0s.extraArgs or "") != null;
  bypassesLogind = config.microvm.hypervisor or null == "qemu" && !handlesCtrlAltDel;
in
{
  inherit target;
  kubeletFlag = "--config-dir=/etc/${directory}";

  settings = {
    environment.etc = {
      "${directory}/50-shutdown.conf".text = kubelet;
      "systemd/logind.conf.d/50-kubelet.conf".text = logind;
    }
    // lib.optionalAttrs handlesCtrlAltDel {
      # boot.extraModprobeConfig is part of the initrd, so a change of it restarts the VM.
      "modprobe.d/power-key.conf".text = "options tiny_power_button power_signal=${sigint}\n";
    };
    # For a driver that is loaded already, as in a live switch. Without the file, this does nothing.
    systemd.tmpfiles.rules = lib.optional handlesCtrlAltDel (
      "w /sys/module/tiny_power_button/parameters/power_signal - - - - ${sigint}"
    );

    systemd.services.k0s = {
      # A kubelet that does not reach logind at its start does not try again.
      wants = [ "systemd-logind.service" ];
      after = [ "systemd-logind.service" ];
      restartTriggers = [ kubelet ];
    };
    # NixOS does not reload logind when only its configuration changes.
    systemd.services.systemd-logind = {
      reloadIfChanged = true;
      restartTriggers = [ logind ];
    };

    # By default, systemd handles Ctrl+Alt+Del without logind. Before pull request 596, microvm.nix
    # stops QEMU with these keys.
    systemd.ctrlAltDelUnit = lib.mkDefault target;
    systemd.targets.${unit} = {
      description = "Shutdown after the pods have ended";
      wants = [ "${unit}.service" ];
      unitConfig = independent;
    };
    systemd.services.${unit} = {
      description = "Ask logind for a shutdown";
      restartIfChanged = false;
      unitConfig = independent // {
        FailureAction = action;
      };
      serviceConfig = {
        Type = "oneshot";
        # logind would reject a second request, and FailureAction would not wait for the pods.
        RemainAfterExit = true;
        TimeoutStartSec = 30;
      };
      # The option does not skip the kubelet's delay. With a lock that blocks shutdowns, the VM
      # still stops, but does not wait for the pods.
      script = "systemctl ${action} --check-inhibitors=no";
    };

    warnings =
      lib.optional hasOwnDirectory (
        "${node}: with your --config-dir, the kubelet lacks the settings that end pods in order at "
        + "a shutdown; remove it from services.k0s.extraArgs, and move your files to "
        + "/etc/${directory}."
      )
      ++ lib.optional bypassesLogind (
        "${node}: with a microvm.nix older than 2026-09-05, a stop of the VM ends all pods "
        + "together, and they can lose writes; remove systemd.ctrlAltDelUnit."
      );
  };
}
