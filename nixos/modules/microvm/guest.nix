# A VM of microvm.nix as pulumi-microvm runs it: no boot loader, a balloon, a persistent /etc on the
# hypervisor, the hypervisor's store, volumes that the provider creates, a static address, and one
# SSH host key.
#
# Requires `microvm.nixosModules.microvm` of microvm.nix. `lib.mkSite` sets the options from the
# site.
{
  config,
  lib,
  options,
  pkgs,
  ...
}:
let
  inherit (lib)
    concatStringsSep
    hasPrefix
    mkBefore
    mkDefault
    mkEnableOption
    mkIf
    mkMerge
    mkOption
    mkOverride
    optional
    optionalAttrs
    optionalString
    types
    ;
  cfg = config.microvm-guest;
  # A host that boots asks for it, to tell an old VM from its successor. No such user exists.
  generationBanner = builtins.toFile "sshd-generation.conf" ''
    Match User pulumi-microvm-generation
      Banner /etc/pulumi-microvm/generation
  '';
  hasMicrovm = options ? microvm && options.microvm ? guest;

  # A hardware-configuration.nix sets some options with mkDefault (priority 1000). These defaults
  # yield to it, but override the defaults of NixOS (priority 1500).
  mkWeakDefault = mkOverride 1250;

  # The provider reads the state of these VMMs from their control sockets and stops them gracefully.
  supportedVmms = [
    "qemu"
    "cloud-hypervisor"
  ];

  # The provider creates this directory on the hypervisor before the first boot.
  stateDirectory = "/var/lib/microvms/${cfg.name}";
  hostKey = {
    type = "ed25519";
    path = "/etc/ssh/ssh_host_ed25519_key";
  };

  # An interface name has at most 15 characters. The hash keeps long VM names distinct. The provider
  # connects the tap of this name to the bridge (provider/scripts/machines/tap.sh).
  tap =
    let
      plain = "vm-${cfg.name}";
    in
    if builtins.stringLength plain <= 15 then
      plain
    else
      "vm-${builtins.substring 0 12 (builtins.hashString "sha256" cfg.name)}";

  hasCard = cfg.network.card or null != null;
  card = import ../../lib/card.nix {
    inherit lib pkgs tap;
    inherit (cfg.network) card;
  };
  # The option of `ip` for the family of an address.
  familyOf = address: if builtins.match ".*:.*" address == null then "-4" else "-6";

  # logind shuts down by default.
  powerKey = config.services.logind.settings.Login.HandlePowerKey or "poweroff";

  # microvm.nix adds a keyboard controller on x86. All machine types but `microvm` have their own,
  # and with two of them the guest receives no keys.
  hasTwoKeyboards =
    let
      inherit (config.microvm.qemu) machine machineOpts extraArgs;
      mentions = pattern: text: builtins.match pattern text != null;
    in
    mentions "(q35|pc)([-,].*)?" machine
    && (machineOpts.i8042 or "on") != "off"
    && !(builtins.any (mentions "(.*,)?i8042=off(,.*)?") ([ machine ] ++ extraArgs));

  userRecords = function: deps: {
    inherit deps;
    text = "(source ${./user-records.sh}; ${function})";
  };

  isOnVolume = import ../../lib/isOnVolume.nix { inherit config lib; };
  mounted = builtins.filter (volume: volume.mountPoint != null) cfg.volumes;
  hasWritableStore =
    volume: hasPrefix "${volume.mountPoint}/" "${toString config.microvm.writableStoreOverlay}/";

  volume = types.submodule {
    options = {
      name = mkOption {
        type = types.str;
        description = "The name of the volume in the site. It is the serial number of the disk.";
        example = "var";
      };
      image = mkOption {
        type = types.strMatching "/.*";
        description = "The image on the hypervisor. pulumi-microvm creates, labels and grows it.";
        example = "/var/lib/microvms/kw1/var.img";
      };
      sizeMiB = mkOption {
        type = types.ints.positive;
        description = "The size in MiB. It is informational: the system does not depend on it.";
        example = 20480;
      };
      fsType = mkOption {
        type = types.enum [
          "ext4"
          "xfs"
          "none"
        ];
        default = "ext4";
        description = "The file system. `none` is a raw device, for example for a Ceph OSD.";
        example = "none";
      };
      label = mkOption {
        type = types.nullOr types.str;
        default = null;
        description = "The label of the file system. The guest finds the disk by it.";
        example = "kw1-var";
      };
      mountPoint = mkOption {
        type = types.nullOr types.str;
        default = null;
        description = "The mount point in the guest. null for a raw device.";
        example = "/var";
      };
    };
  };

  share = types.submodule {
    options = {
      tag = mkOption {
        type = types.str;
        description = "The virtiofs tag.";
        example = "data";
      };
      source = mkOption {
        type = types.str;
        description = "The directory on the hypervisor.";
        example = "/srv/data";
      };
      mountPoint = mkOption {
        type = types.str;
        description = "The mount point in the guest.";
        example = "/data";
      };
      readOnly = mkOption {
        type = types.bool;
        default = false;
        description = "Whether virtiofsd on the hypervisor rejects writes.";
        example = true;
      };
    };
  };

  network = types.submodule {
    options = {
      ip = mkOption {
        type = types.str;
        description = "The address of the VM. With both families, the IPv4 address.";
        example = "192.0.2.31";
      };
      prefixLength = mkOption {
        type = types.ints.between 1 128;
        description = "The prefix length of the network.";
        example = 24;
      };
      gateway = mkOption {
        type = types.nullOr types.str;
        default = null;
        description = "The default gateway. null for none.";
        example = "192.0.2.1";
      };
      nameservers = mkOption {
        type = types.listOf types.str;
        default = [ ];
        description = "The name servers.";
        example = [ "192.0.2.53" ];
      };
      mac = mkOption {
        type = types.strMatching "[0-9a-f]{2}(:[0-9a-f]{2}){5}";
        description = "The MAC address of the VM's network card, in lower case.";
        example = "02:00:00:00:00:31";
      };
      card = mkOption {
        type = types.nullOr types.raw;
        default = null;
        description = ''
          For IPv6 and named networks: all `addresses` and `gateways`, and the `network` with its
          `name`, `kind` and `bridge`. null for one IPv4 address on the bridge of the LAN.
        '';
        example = {
          addresses = [ "192.0.2.31/24" ];
          gateways = [ ];
        };
      };
    };
  };
in
{
  imports = [ ./machine.nix ];

  options.microvm-guest = {
    enable = mkEnableOption "the settings of a pulumi-microvm guest" // {
      default = true;
    };

    name = mkOption {
      type = types.strMatching "[a-z]([a-z0-9-]{0,61}[a-z0-9])?";
      default = config.networking.hostName;
      defaultText = "config.networking.hostName";
      description =
        "The name of the VM, of its directory below /var/lib/microvms and of microvm@NAME.";
      example = "kw1";
    };

    storeShare = mkOption {
      type = types.enum [
        "virtiofs"
        "9p"
      ];
      default = "virtiofs";
      description = ''
        How the guest mounts the hypervisor's /nix/store, read-only. 9p requires no daemon, but it
        is slower and only QEMU supports it.
      '';
      example = "9p";
    };

    network = mkOption {
      type = types.nullOr network;
      default = null;
      description = ''
        The only network card of the VM, on the hypervisor's bridge. null if your own modules
        configure cards and addresses.
      '';
      example = {
        ip = "192.0.2.31";
        prefixLength = 24;
        mac = "02:00:00:00:00:31";
      };
    };

    operatorKeys = mkOption {
      type = types.listOf types.str;
      default = [ ];
      description = "SSH public keys that are authorized to log in as root.";
      example = [ "ssh-ed25519 AAAA... alice" ];
    };

    volumes = mkOption {
      type = types.listOf volume;
      default = [ ];
      description = "The disks, in the order in which they are attached.";
      example = [
        {
          name = "var";
          image = "/var/lib/microvms/kw1/var.img";
          sizeMiB = 20480;
          label = "kw1-var";
          mountPoint = "/var";
        }
      ];
    };

    shares = mkOption {
      type = types.listOf share;
      default = [ ];
      description = "Directories of the hypervisor that are shared by virtiofs.";
      example = [
        {
          tag = "data";
          source = "/srv/data";
          mountPoint = "/data";
          readOnly = true;
        }
      ];
    };
  };

  config = mkIf cfg.enable (mkMerge [
    {
      assertions = [
        {
          assertion = hasMicrovm;
          message =
            "VM ${cfg.name}: the module microvm-guest requires microvm.nix; import "
            + "microvm.nixosModules.microvm.";
        }
        {
          assertion = !config.system.etc.overlay.enable;
          message =
            "VM ${cfg.name}: /etc is a virtiofs share and cannot also be an overlay; set "
            + "system.etc.overlay.enable = false.";
        }
        {
          assertion = map (key: key.path) config.services.openssh.hostKeys == [ hostKey.path ];
          message =
            "VM ${cfg.name}: pulumi-microvm creates and pins only the host key ${hostKey.path}; "
            + "remove other entries from services.openssh.hostKeys.";
        }
        {
          assertion = builtins.elem 22 config.services.openssh.ports;
          message =
            "VM ${cfg.name}: pulumi-microvm reaches the SSH server of a VM only at port 22; add 22 "
            + "to services.openssh.ports.";
        }
      ]
      ++ builtins.concatMap (volume: [
        {
          assertion = volume.fsType != "none" || volume.mountPoint == null;
          message =
            "VM ${cfg.name}: volume ${volume.name} is a raw device (fsType none) and cannot be "
            + "mounted at ${toString volume.mountPoint}; remove its mount point.";
        }
        {
          assertion = volume.mountPoint == null || volume.fsType == "none" || volume.label != null;
          message =
            "VM ${cfg.name}: volume ${volume.name} has a mount point but no label; set its label.";
        }
      ]) cfg.volumes;

      warnings =
        let
          inherit (config.users.users.root.openssh.authorizedKeys) keys keyFiles;
        in
        optional (keys == [ ] && keyFiles == [ ]) (
          "VM ${cfg.name}: no SSH key is authorized to log in as root; "
          + "add one to ssh.operatorKeys in the site."
        );

      # The VMM boots the kernel and the initrd directly.
      boot.loader.grub.enable = false;
      boot.loader.systemd-boot.enable = false;

      # Mounted by label. The mounts of microvm.volumes warn about labels that microvm-run did not
      # set.
      fileSystems =
        builtins.listToAttrs (
          map (volume: {
            name = volume.mountPoint;
            value = {
              # A missing label must reach the assertion above instead of failing here.
              device = "/dev/disk/by-label/${toString volume.label}";
              inherit (volume) fsType;
              # The hypervisor cannot grow XFS in the image of a stopped VM.
              autoResize = mkIf (volume.fsType == "xfs") true;
              # The initrd mounts /nix/store. Without the volume, its writable layer is in memory.
              neededForBoot = mkIf (hasMicrovm && hasWritableStore volume) true;
            };
          }) mounted
        )
        # The activation script writes to /etc before systemd starts.
        // optionalAttrs hasMicrovm { "/etc".neededForBoot = true; };

      # The provider grows file systems in the running guest. NixOS has resize2fs only for mounts.
      environment.systemPackages = optional (builtins.any (
        volume: volume.fsType == "ext4"
      ) cfg.volumes) pkgs.e2fsprogs;

      # The provider reads this link on the hypervisor to learn which system the guest runs. /run of
      # a guest is not visible there.
      system.activationScripts.pulumi-microvm = {
        deps = [ "etc" ];
        text = ''
          mkdir -p /etc/pulumi-microvm
          ln -sfn "$systemConfig" /etc/pulumi-microvm/system.new
          mv -T /etc/pulumi-microvm/system.new /etc/pulumi-microvm/system
        '';
      };

      services.openssh = {
        enable = true;
        hostKeys = [ hostKey ];
        settings = {
          PasswordAuthentication = false;
          KbdInteractiveAuthentication = false;
          PermitRootLogin = "prohibit-password";
          # All logins through the hypervisor have its address. A penalty for a few refused keys
          # would also lock out the provider, and a live switch would be rolled back.
          PerSourcePenalties = mkDefault "no";
        };
        # A Match block extends to the end of its file. So ours has a file of its own, which comes
        # before the blocks of other modules.
        extraConfig = mkBefore "Include ${generationBanner}";
      };
      users.users.root.openssh.authorizedKeys.keys = cfg.operatorKeys;
    }

    # Userborn and systemd-sysusers replace the script `users`, and require it to be empty.
    (mkIf (!config.services.userborn.enable && !config.systemd.sysusers.enable) {
      system.activationScripts = {
        pulumi-microvm-restore-users = userRecords "restore_records" [ ];
        users.deps = [ "pulumi-microvm-restore-users" ];
        pulumi-microvm-save-users = userRecords "save_records" [ "users" ];
      };
    })

    (mkIf (config.services.userborn.enable && config.users.mutableUsers) {
      warnings = optional (!(isOnVolume "/var/lib/userborn")) (
        "VM ${cfg.name}: Userborn loses its record of the declared users at each restart, so a "
        + "removed user can keep its login; add a volume with the mount point /var to the VM, or "
        + "set users.mutableUsers = false."
      );
    })

    (mkIf (cfg.network != null) {
      networking.useNetworkd = mkWeakDefault true;
      networking.useDHCP = mkWeakDefault false;
      systemd.network.enable = true;
      systemd.network.networks."10-site" = {
        # Matching by address excludes the interfaces of pods and containers. VLANs and bridges
        # inherit the address of the card, but only the card has no kind.
        matchConfig = {
          MACAddress = cfg.network.mac;
          Kind = "!*";
        };
        address = [ "${cfg.network.ip}/${toString cfg.network.prefixLength}" ];
        gateway = optional (cfg.network.gateway != null) cfg.network.gateway;
        dns = cfg.network.nameservers;
        networkConfig.DHCP = "no";
        linkConfig.RequiredForOnline = "routable";
      }
      // optionalAttrs hasCard card.unit;

      # microvm.nix disables systemd-networkd-wait-online, so network-online.target would be reached
      # before the address is set. k0s then fails and retries only after 120 s.
      systemd.services.pulumi-microvm-address = {
        description = "Wait for the address of the VM";
        wantedBy = [ "network-online.target" ];
        before = [ "network-online.target" ];
        after = [ "systemd-networkd.service" ];
        wants = [ "systemd-networkd.service" ];
        # A switch must not fail because a running VM changes its address.
        restartIfChanged = false;
        serviceConfig = {
          Type = "oneshot";
          RemainAfterExit = true;
          TimeoutStartSec = 90;
        };
        script =
          let
            await = address: words: ''
              until [ -n "$(${pkgs.iproute2}/bin/ip ${familyOf address} ${words})" ]; do
                sleep 0.2
              done
            '';
            inherit (cfg.network) ip gateway;
            ipv6 = builtins.filter (one: familyOf one == "-6") (cfg.network.card.addresses or [ ]);
            awaitIPv6 =
              cidr:
              await cidr "address show to ${builtins.head (lib.splitString "/" cidr)} -tentative";
          in
          await ip "address show to ${ip}"
          + lib.concatMapStringsSep "" awaitIPv6 ipv6
          + optionalString (gateway != null) (await gateway "route show default");
      };
    })

    (optionalAttrs hasMicrovm {
      assertions = [
        {
          assertion = builtins.all (volume: !volume.autoCreate) config.microvm.volumes;
          message =
            "VM ${cfg.name}: a volume has autoCreate = true, so microvm-run would replace a "
            + "missing image by an empty one; set it to false and declare the volume in the site.";
        }
        {
          assertion = cfg.storeShare == "virtiofs" || config.microvm.hypervisor == "qemu";
          message =
            "VM ${cfg.name}: ${config.microvm.hypervisor} does not support 9p; set "
            + "microvm-guest.storeShare = \"virtiofs\".";
        }
        {
          assertion = !config.microvm.storeOnDisk;
          message =
            "VM ${cfg.name}: pulumi-microvm delivers each system through the store of the "
            + "hypervisor, so a VM cannot have its store on a disk; remove microvm.storeOnDisk.";
        }
        {
          # For a flake without mkSite, which rounds this size (lib/site.nix).
          assertion = config.microvm.hypervisor != "qemu" || config.microvm.mem != 2048;
          message =
            "VM ${cfg.name}: QEMU hangs with exactly 2GiB of memory; set another size, such as "
            + "2047MiB or 3GiB.";
        }
        {
          assertion = builtins.elem config.microvm.hypervisor supportedVmms;
          message =
            "VM ${cfg.name}: pulumi-microvm does not support microvm.hypervisor = "
            + "\"${config.microvm.hypervisor}\"; "
            + "set it to ${concatStringsSep " or " supportedVmms}.";
        }
        {
          # microvm.nix shuts down a VM with its power key.
          assertion = powerKey == "poweroff";
          message =
            "VM ${cfg.name}: with HandlePowerKey = \"${toString powerKey}\", the VM does not shut "
            + "down and loses power at each stop; remove it from services.logind.settings.Login.";
        }
        {
          # The guest's Nix database lists only the guest's own systems, so all other paths of the
          # hypervisor's store are garbage to it. The overlay hides the paths that it deletes.
          assertion = config.microvm.writableStoreOverlay == null || !config.nix.gc.automatic;
          message =
            "VM ${cfg.name}: with microvm.writableStoreOverlay, a garbage collection hides store "
            + "paths that later systems need; set nix.gc.automatic = lib.mkForce false.";
        }
      ];

      # Before pull request 596, microvm.nix sent Ctrl+Alt+Del to QEMU instead.
      warnings =
        let
          shutsDown = builtins.elem config.systemd.ctrlAltDelUnit [
            "reboot.target"
            "poweroff.target"
            (import ../../lib/nodeShutdown.nix { inherit config lib; }).target
          ];
          warnIf =
            condition: cause: remedy:
            optional (config.microvm.hypervisor == "qemu" && condition) (
              "VM ${cfg.name}: ${cause}, a microvm.nix older than 2026-09-05 cannot shut down the "
              + "VM, which then loses power at each stop; ${remedy}."
            );
        in
        warnIf (!shutsDown) "without Ctrl+Alt+Del"
          "update microvm.nix, or remove systemd.ctrlAltDelUnit"
        ++
          warnIf hasTwoKeyboards
            "with the keyboard controller of the machine type ${config.microvm.qemu.machine}"
            "set microvm.qemu.extraArgs = [ \"-machine\" \"i8042=off\" ]";

      microvm = {
        balloon = mkDefault true;
        deflateOnOOM = mkDefault true;

        interfaces = optional (cfg.network != null) {
          type = "tap";
          id = if hasCard then card.tap else tap;
          inherit (cfg.network) mac;
          ${if cfg.vhost then "tap" else null}.vhost = true;
        };
        binScripts = optionalAttrs hasCard card.binScripts;

        volumes = map (volume: {
          inherit (volume) image;
          # The guest sees /dev/disk/by-id/virtio-NAME. virtio limits the serial to 20 characters.
          serial = builtins.substring 0 20 volume.name;
          mountPoint = null;
          size = volume.sizeMiB;
          autoCreate = false;
        }) cfg.volumes;

        # Its own default depends on the shares.
        storeOnDisk = mkWeakDefault false;

        # The mount of a store disk would conflict with this share, and hide the assertion above.
        shares = optional (!config.microvm.storeOnDisk) {
          tag = "ro-store";
          source = "/nix/store";
          mountPoint = "/nix/.ro-store";
          proto = cfg.storeShare;
          # virtiofsd runs as root. Without this, root in the guest could write to the store.
          readOnly = true;
        }
        ++ [
          {
            tag = "etc";
            source = "${stateDirectory}/etc";
            mountPoint = "/etc";
            proto = "virtiofs";
          }
        ]
        ++ map (
          share:
          {
            inherit (share) tag source mountPoint;
            proto = "virtiofs";
          }
          // optionalAttrs share.readOnly { readOnly = true; }
        ) cfg.shares;
      };
    })
  ]);
}
