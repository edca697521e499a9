# A stand-in for NixOS, microvm.nix and k0s-nix. It declares only the options that our modules and
# mkSite set or read, with their real types. A module that uses another option fails every test.
# `npm run contract -- nixos` with the real inputs compares them with the real declarations.
{ lib }:
let
  inherit (lib) mkOption types;
  # The defaults are those of NixOS 26.11, unless `lib` is the real one of an older release.
  isBefore2611 = builtins.compareVersions (lib.trivial.release or "26.11") "26.11" < 0;
  option = type: default: mkOption { inherit type default; };
  required = type: mkOption { inherit type; };
  bool = option types.bool false;
  listOf = type: option (types.listOf type) [ ];
  attrsOf = type: option (types.attrsOf type) { };
  set = options: { inherit options; };
  nullOr = type: option (types.nullOr type) null;
  # systemd.unit settings
  settings = attrsOf (
    types.oneOf [
      types.bool
      types.int
      types.str
      (types.listOf types.str)
    ]
  );
in
{
  nixos.options = {
    assertions = listOf types.raw;
    warnings = listOf types.str;

    boot.loader.grub.enable = option types.bool true;
    boot.loader.systemd-boot.enable = bool;
    boot.initrd.systemd.storePaths = listOf types.raw;
    boot.initrd.systemd.services = attrsOf types.raw;
    boot.kernelModules = listOf types.str;
    boot.kernel.sysctl = attrsOf types.raw;
    boot.extraModprobeConfig = option types.lines "";

    environment.etc = attrsOf (
      types.submodule (set {
        # NixOS makes it from the text.
        source = option types.path "/nix/store/etc-text";
        text = nullOr types.lines;
      })
    );

    environment.systemPackages = listOf types.raw;

    fileSystems = attrsOf (
      types.submodule (set {
        device = nullOr types.str;
        fsType = option types.str "auto";
        neededForBoot = bool;
        autoResize = bool;
      })
    );

    networking.hostName = option types.str "nixos";
    networking.useNetworkd = bool;
    networking.useDHCP = option types.bool true;
    networking.dhcpcd.denyInterfaces = listOf types.str;
    networking.firewall.enable = option types.bool true;
    networking.firewall.checkReversePath = option (types.oneOf [
      types.bool
      (types.enum [ "strict" "loose" ])
    ]) (if isBefore2611 then true else "loose");
    networking.firewall.allowedTCPPorts = listOf types.int;
    networking.firewall.allowedUDPPorts = listOf types.int;
    networking.firewall.extraCommands = option types.lines "";
    networking.firewall.extraForwardRules = option types.lines "";
    networking.firewall.extraInputRules = option types.lines "";
    networking.firewall.extraReversePathFilterRules = option types.lines "";
    networking.firewall.extraStopCommands = option types.lines "";
    networking.nftables.tables = attrsOf types.raw;
    networking.nftables.enable = bool;
    networking.nftables.flushRuleset = bool;
    networking.proxy.httpProxy = nullOr types.str;
    networking.proxy.httpsProxy = nullOr types.str;
    networking.proxy.noProxy = nullOr types.str;
    networking.bridges = attrsOf types.raw;
    networking.networkmanager.enable = bool;
    networking.networkmanager.unmanaged = listOf types.str;

    nix.enable = option types.bool true;
    nix.package = option types.raw "nix";
    nix.gc.automatic = bool;
    nix.gc.dates = mkOption {
      type = types.oneOf [
        types.str
        (types.listOf types.str)
      ];
      default = [ "03:15" ];
      apply = dates: if builtins.isList dates then dates else [ dates ];
    };
    nix.gc.options = option types.str "";
    nix.settings.experimental-features = listOf types.str;

    system.switch.enable = option types.bool true;
    system.activationScripts = attrsOf (
      types.submodule (set {
        deps = listOf types.str;
        text = option types.lines "";
      })
    );

    services.connman.enable = bool;
    services.connman.networkInterfaceBlacklist = listOf types.str;
    services.logind.settings.Login = settings;
    services.openssh.enable = bool;
    services.openssh.extraConfig = option types.lines "";
    services.openssh.ports = option (types.listOf types.int) [ 22 ];
    services.openssh.hostKeys = option (types.listOf (types.attrsOf types.raw)) (
      [
        {
          type = "rsa";
          bits = 4096;
          path = "/etc/ssh/ssh_host_rsa_key";
        }
        {
          type = "ed25519";
          path = "/etc/ssh/ssh_host_ed25519_key";
        }
      ]
      ++ lib.optional (!isBefore2611) {
        type = "mldsa44-ed25519";
        path = "/etc/ssh/ssh_host_mldsa44_ed25519_key";
      }
    );
    services.openssh.settings.PasswordAuthentication = option types.bool true;
    services.openssh.settings.KbdInteractiveAuthentication = option types.bool true;
    services.openssh.settings.PerSourcePenalties = nullOr types.str;
    services.openssh.settings.PermitRootLogin = option (types.enum [
      "yes"
      "prohibit-password"
      "no"
    ]) "prohibit-password";

    services.userborn.enable = bool;
    systemd.sysusers.enable = bool;
    users.mutableUsers = option types.bool true;

    system.etc.overlay.enable = bool;
    users.users.root.openssh.authorizedKeys.keys = listOf types.str;
    users.users.root.openssh.authorizedKeys.keyFiles = listOf types.path;
    virtualisation.libvirtd.enable = bool;

    systemd.ctrlAltDelUnit = option types.str "reboot.target";
    systemd.tmpfiles.rules = listOf types.str;
    systemd.services = attrsOf (
      types.submodule (set {
        description = option types.str "";
        wants = listOf types.str;
        after = listOf types.str;
        before = listOf types.str;
        partOf = listOf types.str;
        wantedBy = listOf types.str;
        restartIfChanged = option types.bool true;
        reloadIfChanged = bool;
        stopIfChanged = option types.bool true;
        script = option types.lines "";
        path = listOf types.raw;
        environment = attrsOf (types.nullOr types.str);
        restartTriggers = listOf types.raw;
        # The real k0s-nix sets these three.
        documentation = listOf types.str;
        startLimitIntervalSec = option types.int 10;
        startLimitBurst = option types.int 5;
        unitConfig = settings;
        serviceConfig = attrsOf (
          types.oneOf [
            types.bool
            types.int
            types.str
            (types.listOf types.str)
          ]
        );
      })
    );

    systemd.targets = attrsOf (
      types.submodule (set {
        enable = option types.bool true;
        description = option types.str "";
        wants = listOf types.str;
        unitConfig = settings;
      })
    );

    systemd.timers = attrsOf (
      types.submodule (set {
        wantedBy = listOf types.str;
        timerConfig = settings;
      })
    );

    systemd.network.enable = bool;
    systemd.network.config.networkConfig = settings;
    systemd.network.netdevs = attrsOf (
      types.submodule (set {
        netdevConfig = settings;
        vlanConfig = settings;
        bondConfig = settings;
      })
    );
    systemd.network.links = attrsOf (
      types.submodule (set {
        matchConfig = settings;
        linkConfig = settings;
      })
    );
    systemd.network.networks = attrsOf (
      types.submodule (set {
        matchConfig = settings;
        networkConfig = settings;
        linkConfig = settings;
        address = listOf types.str;
        gateway = listOf types.str;
        dns = listOf types.str;
        routes = listOf types.raw;
        addresses = listOf types.raw;
        ipv6Prefixes = listOf types.raw;
        dhcpV4Config = settings;
        vlan = listOf types.str;
      })
    );
  };

  # Options that mkSite itself and the modules of templates/site set.
  nixpkgs.options = {
    nixpkgs.hostPlatform = required types.str;
    nixpkgs.overlays = listOf types.raw;
    system.stateVersion = required types.str;
    time.timeZone = nullOr types.str;
    boot.loader.efi.canTouchEfiVariables = bool;
    boot.initrd.availableKernelModules = listOf types.str;
  };

  microvm.options.microvm = {
    guest.enable = option types.bool true;
    hypervisor = option types.str "qemu";
    vcpu = option types.ints.positive 1;
    mem = option types.ints.positive 512;
    balloon = bool;
    deflateOnOOM = option types.bool true;
    storeOnDisk = bool;
    writableStoreOverlay = nullOr types.str;
    qemu.machine = option types.str "microvm";
    qemu.machineOpts = nullOr (types.attrsOf types.str);
    qemu.extraArgs = listOf types.str;
    binScripts = attrsOf types.lines;
    vsock.cid = nullOr types.int;
    interfaces = listOf (
      types.submodule (set {
        type = required types.str;
        id = required types.str;
        mac = required types.str;
        tap.vhost = bool;
      })
    );
    devices = listOf (
      types.submodule (set {
        bus = required (types.enum [
          "pci"
          "usb"
        ]);
        path = required types.str;
      })
    );
    volumes = listOf (
      types.submodule (set {
        image = required types.str;
        serial = nullOr types.str;
        mountPoint = required (types.nullOr types.path);
        size = required types.int;
        autoCreate = option types.bool true;
      })
    );
    shares = listOf (
      types.submodule (set {
        tag = required types.str;
        source = required types.str;
        mountPoint = required types.path;
        proto = option (types.enum [
          "9p"
          "virtiofs"
        ]) "9p";
        readOnly = bool;
      })
    );
  };

  host.options.microvm = {
    host.enable = option types.bool true;
    host.useNotifySockets = bool;
    stateDir = option types.path "/var/lib/microvms";
  };

  # K0S_NIX=/path/to/k0s-nix takes the real module (tests/nix/evaluate.nix).
  k0s.options.services.k0s = {
    enable = bool;
    package = option types.raw {
      name = "k0s-1.35.5+k0s.0";
      outPath = "/nix/store/default-k0s";
    };
    role = option types.str "single";
    tokenFile = option types.path "/etc/k0s/k0stoken";
    clusterName = option types.str "k0s";
    extraArgs = option types.str "";
    spec.api.address = nullOr types.str;
    spec.api.externalAddress = option types.str "";
    spec.api.sans = listOf types.str;
    spec.network.provider = option types.str "kuberouter";
    spec.network.kubeProxy.disabled = bool;
    spec.network.podCIDR = option types.str "10.244.0.0/16";
    spec.network.serviceCIDR = option types.str "10.96.0.0/12";
    spec.network.nodeLocalLoadBalancing.enabled = bool;
    spec.network.controlPlaneLoadBalancing = option (types.submodule (set {
      enabled = bool;
      keepalived.vrrpInstances = listOf types.raw;
    })) { };
    spec.controllerManager.extraArgs = attrsOf types.str;
    spec.storage.etcd.peerAddress = option types.str "127.0.0.1";
  };
  # What k0s-nix sets of its unit and configuration, as far as our module changes or reads it.
  k0s.imports = [
    (
      { config, ... }:
      let
        cfg = config.services.k0s;
        hash = builtins.hashString "md5" "${cfg.clusterName} ${builtins.toJSON cfg.spec}";
      in
      {
        environment.etc."k0s/k0s.yaml".source = "/nix/store/${hash}-k0s.yaml";
        systemd.services.k0s = {
          wantedBy = [ "multi-user.target" ];
          unitConfig.ConditionPathExists = cfg.tokenFile;
          serviceConfig = {
            ExecStart = "k0s-nix's own";
            Restart = "always";
            RestartSec = 120;
          };
        };
      }
    )
  ];
}
