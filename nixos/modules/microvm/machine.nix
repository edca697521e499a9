# The writable store, the PCI devices and vhost-net of a VM. A part of the module microvm-guest.
{
  config,
  lib,
  options,
  pkgs,
  ...
}:
let
  inherit (lib)
    mkDefault
    mkEnableOption
    mkIf
    mkMerge
    mkOption
    mkOverride
    optionalAttrs
    types
    ;
  cfg = config.microvm-guest;
  hasMicrovm = options ? microvm && options.microvm ? guest;
  isOnVolume = import ../../lib/isOnVolume.nix { inherit config lib; };

  upper = "/sysroot${toString config.microvm.writableStoreOverlay}/store";
  find = "${pkgs.findutils}/bin/find";
in
{
  options.microvm-guest = {
    writableStore = mkEnableOption "a writable layer over the hypervisor's store, /nix/.rw-store";

    pciDevices = mkOption {
      type = types.listOf (types.strMatching "[0-9a-f]{4,8}:[0-9a-f]{2}:[01][0-9a-f][.][0-7]");
      default = [ ];
      description = "The PCI devices of the hypervisor that the VM gets. It then has no balloon.";
      example = [ "0000:01:00.0" ];
    };

    vhost = mkEnableOption "vhost-net for the VM's card from its next start on. Requires QEMU";
  };

  config = optionalAttrs hasMicrovm (
    mkIf cfg.enable (mkMerge [
      (mkIf cfg.writableStore {
        microvm.writableStoreOverlay = mkDefault "/nix/.rw-store";

        # When the guest deletes a path of the hypervisor, as a garbage collection does, overlayfs
        # hides it by a character device in the upper layer. A later system may need the path.
        boot.initrd.systemd = {
          storePaths = [ find ];
          services.pulumi-microvm-unhide-store = {
            description = "Show the store paths of the hypervisor that the VM has deleted";
            wantedBy = [ "sysroot-nix-store.mount" ];
            before = [ "sysroot-nix-store.mount" ];
            unitConfig = {
              DefaultDependencies = false;
              RequiresMountsFor = upper;
              ConditionPathIsDirectory = upper;
            };
            serviceConfig = {
              Type = "oneshot";
              # It must not run again while the overlay is mounted.
              RemainAfterExit = true;
              ExecStart = "${find} ${upper} -maxdepth 1 -type c -delete";
            };
          };
        };

        # A database that survives a restart lists paths that are gone: those of earlier systems,
        # which the hypervisor has collected, and those of a writable layer in memory.
        systemd.services.pulumi-microvm-verify-store =
          mkIf (config.nix.enable && isOnVolume "/nix/var/nix/db")
            {
              description = "Remove missing store paths from the database of Nix";
              wantedBy = [ "multi-user.target" ];
              before = [ "nix-daemon.service" ];
              restartIfChanged = false;
              serviceConfig = {
                Type = "oneshot";
                RemainAfterExit = true;
                # It fails if a path of the guest refers to a missing one.
                ExecStart = "-${config.nix.package}/bin/nix-store --store local --verify";
              };
            };
      })

      (mkIf (cfg.pciDevices != [ ]) {
        microvm.devices = map (path: {
          bus = "pci";
          inherit path;
        }) cfg.pciDevices;
        # VFIO locks all memory of the guest. This overrides the default of guest.nix.
        microvm.balloon = mkOverride 900 false;
      })

      (mkIf cfg.vhost {
        assertions = [
          {
            assertion = config.microvm.hypervisor == "qemu";
            message =
              "VM ${cfg.name}: only QEMU has vhost-net, but microvm.hypervisor is "
              + "${config.microvm.hypervisor}; set tap: { vhost: false } for the VM in the site.";
          }
        ];
      })
    ])
  );
}
