# A hypervisor as pulumi-microvm expects it: KVM, libvirtd, the units of microvm.nix, the tools that
# the provider's scripts use, and a unit that starts the recorded VMs at boot.
#
# Requires `microvm.nixosModules.host` of microvm.nix.
{
  config,
  lib,
  options,
  pkgs,
  ...
}:
let
  inherit (lib)
    mkAfter
    mkDefault
    mkEnableOption
    mkIf
    mkMerge
    optionalAttrs
    ;
  cfg = config.microvm-virtualization;
  hasHost = options ? microvm && options.microvm ? host;
  records = "/var/lib/pulumi-microvm/autostart";
  # The provider's own scripts; docs/hosts.md describes them.
  scriptOf = import ../lib/scripts.nix { inherit lib; };
  firewallAtStart = scriptOf "firewall-at-start";
  memoryAtStart = scriptOf "memory-at-start";
  awaitStop = scriptOf "await-stop";
  bootTrial = scriptOf "boot-trial";
  autostart = scriptOf "autostart";
in
{
  imports = [ ./image-cache.nix ];

  options.microvm-virtualization = {
    enable = mkEnableOption "what pulumi-microvm requires of a hypervisor" // {
      default = true;
    };

    nested = mkEnableOption "virtualization inside VMs; a change takes effect at the next boot";

    allowSleep = mkEnableOption "suspend and hibernation of the host, which stop all of its VMs";
  };

  config = mkIf cfg.enable (mkMerge [
    {
      assertions = [
        {
          assertion = hasHost;
          message =
            "The module virtualization requires microvm.nix; import microvm.nixosModules.host.";
        }
      ];

      virtualisation.libvirtd.enable = true;

      # The kernel enables nesting by default. The modules are loaded automatically where the
      # processor supports them.
      boot.extraModprobeConfig =
        let
          nested = if cfg.nested then "1" else "0";
        in
        ''
          options kvm_intel nested=${nested}
          options kvm_amd nested=${nested}
        '';

      # The provider copies closures and evaluates flakes.
      nix.settings.experimental-features = [
        "nix-command"
        "flakes"
      ];

      # The first two create volumes, also on a host that has no such file system itself.
      environment.systemPackages = [
        pkgs.e2fsprogs
        pkgs.xfsprogs
        pkgs.iproute2
        # For QEMU's monitor. NixOS installs it by default; this module does not rely on that.
        pkgs.netcat
      ];

      systemd.tmpfiles.rules = [
        "d /var/lib/pulumi-microvm 0755 root root -"
        "d ${records} 0755 root root -"
        # microvm.nix creates it with mode 0775. The root of a guest can put programs with the
        # setuid bit into its /etc share there. No other user of the hypervisor may run them.
        "z /var/lib/microvms 0700 microvm kvm -"
      ];

      # Ends a trial boot (rebootPolicy: ifRequired) that nobody confirms. It starts early and
      # depends on little, so that it also works when most of the boot fails.
      systemd.services.pulumi-microvm-boot-trial = {
        description = "Roll back to the previous system unless this boot is confirmed";
        wantedBy = [ "sysinit.target" ];
        unitConfig = {
          DefaultDependencies = false;
          IgnoreOnIsolate = true;
          RequiresMountsFor = "/var/lib/pulumi-microvm";
        };
        restartIfChanged = false;
        serviceConfig = {
          ExecStart = "/bin/sh ${bootTrial}";
          SyslogIdentifier = "pulumi-microvm";
        };
      };

      # microvm.autostart only covers declarative VMs. The provider records each VM to start as a
      # file.
      systemd.services.pulumi-microvm-autostart = {
        description = "Start the MicroVMs recorded as running";
        wants = [ "network-online.target" ];
        after = [
          "network-online.target"
          "libvirtd.service"
        ];
        wantedBy = [ "multi-user.target" ];
        # A switch of the host must not start or stop VMs.
        restartIfChanged = false;
        serviceConfig = {
          Type = "oneshot";
          RemainAfterExit = true;
          ExecStart = "/bin/sh ${autostart}";
        };
      };
    }

    # Desktops suspend an idle machine, also at the login screen, and logind suspends a closed
    # laptop. Each desktop has its own settings, but all of them need these targets.
    (mkIf (!cfg.allowSleep) {
      systemd.targets = {
        sleep.enable = mkDefault false;
        suspend.enable = mkDefault false;
        hibernate.enable = mkDefault false;
        hybrid-sleep.enable = mkDefault false;
        suspend-then-hibernate.enable = mkDefault false;
      };
      # Otherwise, logind tries to suspend again and again while the lid is closed.
      services.logind.settings.Login.HandleLidSwitch = mkDefault "ignore";
      # NixOS does not reload logind when only its configuration changes.
      systemd.services.systemd-logind = {
        reloadIfChanged = true;
        restartTriggers = [ config.services.logind.settings.Login.HandleLidSwitch ];
      };
    })

    (optionalAttrs hasHost {
      assertions = [
        {
          assertion = config.microvm.host.enable;
          message =
            "The module virtualization requires the units of microvm.nix; set microvm.host.enable "
            + "= true.";
        }
        {
          assertion = toString config.microvm.stateDir == "/var/lib/microvms";
          message =
            "pulumi-microvm requires /var/lib/microvms; leave microvm.stateDir at its default.";
        }
        {
          # Older revisions of microvm.nix have no such option.
          assertion = !(config.microvm.host.useNotifySockets or false);
          message =
            "With microvm.host.useNotifySockets, systemd stops each VM that does not report its "
            + "start over vsock, which pulumi-microvm does not require of VMs; set it to false.";
        }
      ];

      systemd.services."microvm@" = {
        # These additions change with our scripts. A switch of the host must not restart VMs.
        restartIfChanged = false;
        # The provider holds a VM while it works on its images offline.
        unitConfig.ConditionDirectoryNotEmpty = "!/var/lib/pulumi-microvm/held/%i";
        serviceConfig = {
          # Both need root (`+`). A worker does not run without its pod firewall, but a failure to
          # set the memory target must not stop a VM (`-`).
          ExecStartPost = [
            "+/bin/sh ${firewallAtStart} %i"
            "-+/bin/sh ${memoryAtStart} %i"
          ];
          # Runs after microvm-shutdown, which for QEMU may return before the guest has shut down.
          ExecStop = mkAfter [ "/bin/sh ${awaitStop}" ];
          # microvm.nix sets 150 s, and then kills the VMM. A guest can need longer: its own systemd
          # waits 90 s for a service, and again for a file system.
          TimeoutStopSec = 300;
        };
      };
    })
  ]);
}
