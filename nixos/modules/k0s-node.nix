# A member of a k0s cluster. Cilium replaces k0s's own network provider and kube-proxy.
#
# Requires `k0s-nix.nixosModules.default` and its overlay. `lib.mkSite` sets the options from the
# site. docs/design.md#when-k0s-starts explains how k0s starts.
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
    mkDefault
    mkEnableOption
    mkForce
    mkIf
    mkMerge
    mkOption
    optional
    optionalAttrs
    optionalString
    optionals
    types
    unique
    ;
  cfg = config.k0s-node;
  node = config.networking.hostName;
  inherit (config.networking) proxy;
  hasProxy = proxy.httpProxy != null || proxy.httpsProxy != null;
  inherit (config.systemd) services;
  inherit (config.networking) nftables;
  hasK0s = options ? services && options.services ? k0s;
  isController = cfg.role != "worker";
  isWorker = cfg.role != "controller";
  inherit (cfg) virtualIp;
  hasVirtualIp = isController && virtualIp.address != null;
  balancing = config.services.k0s.spec.network.controlPlaneLoadBalancing or { };
  isVirtualIp = hasPrefix "${virtualIp.address}/";
  holders = builtins.filter (router: builtins.any isVirtualIp router.virtualIPs) (
    balancing.keepalived.vrrpInstances or [ ]
  );

  card = config.systemd.network.networks."10-site";
  gateways = card.gateway ++ builtins.catAttrs "Gateway" card.routes;

  isDualStack = cfg.dualStack != null;
  inherit (config.services.k0s) spec;
  # k0s renews the certificates of a controller only when it starts, by default for a year. These
  # last as long as the CAs, whose keys are in the same directory. Kubelets renew their own.
  tenYears = "87600h";
  withLastingCertificates =
    part:
    part
    // {
      ca = {
        expiresAfter = part.ca.expiresAfter or tenYears;
        certificatesExpireAfter = tenYears;
      };
    };
  # The configuration of k0s-nix, with the settings for which it has no options.
  completedConfiguration = (pkgs.formats.yaml { }).generate "k0s.yaml" {
    apiVersion = "k0s.k0sproject.io/v1beta1";
    kind = "Cluster";
    metadata.name = config.services.k0s.clusterName;
    spec =
      spec
      // optionalAttrs isController {
        api = withLastingCertificates spec.api;
        storage = spec.storage // {
          etcd = withLastingCertificates spec.storage.etcd;
        };
      }
      // optionalAttrs isDualStack {
        network = spec.network // {
          dualStack = {
            enabled = true;
            IPv6podCIDR = cfg.dualStack.podNetwork;
            IPv6serviceCIDR = cfg.dualStack.serviceNetwork;
          };
        };
      };
  };
  # k0s gives each node a /117, which Kubernetes refuses in a network that is larger than a /101.
  nodePrefix =
    builtins.fromJSON (builtins.elemAt (lib.splitString "/" cfg.dualStack.podNetwork) 1) + 8;

  scriptOf = import ../lib/scripts.nix { inherit lib; };
  # The path is constant, so that a new version of the script does not restart k0s. Only a start of
  # k0s runs it.
  condition = "k0s/condition";
  hasBackupTimer = isController && cfg.backup.schedule != "none";
  hasBackupAgent = isWorker && cfg.pvcBackups;
  # NixOS has coreutils, findutils and systemd in each system, and in the PATH of each unit.
  agentPrograms = [
    pkgs.nodejs-slim
    pkgs.curl
    pkgs.gnutar
    pkgs.util-linux
  ];
  backupScript = scriptOf "k0s-backup-timer";
  recipients = builtins.toFile "k0s-backup-recipients" (
    concatStringsSep "\n" (cfg.backup.recipients ++ [ "" ])
  );

  dataDirectory = "/var/lib/k0s";
  # The file name that `k0s restore` expects in a backup. `k0s backup` keeps the file's own name.
  configuration = "/etc/k0s/k0s.yaml";
  isOnVolume = import ../lib/isOnVolume.nix { inherit config lib; };
  lostPaths = builtins.filter (path: !(isOnVolume path)) (
    [ dataDirectory ] ++ optionals isWorker cfg.persistentPaths
  );

  # k0s-nix's `pkgs.k0s` moves to the next minor version by itself.
  attribute = "k0s_${builtins.replaceStrings [ "." ] [ "_" ] cfg.version}";
  package =
    pkgs.${attribute} or (throw (
      "${node}: there is no package ${attribute}; use the overlay of a k0s-nix that has k0s "
      + "${cfg.version}, or correct cluster.k0sVersion in the site"
    ));

  shutdown = import ../lib/nodeShutdown.nix { inherit config lib; };
  withKubeletFlags = import ../lib/kubeletArguments.nix { inherit lib; };
  kubeletFlags = optionals isWorker (
    # Otherwise, k0s looks up the host name, and fails without an answer for both families.
    optional isDualStack "--node-ip=${cfg.address},${cfg.dualStack.address}"
    ++ [ shutdown.kubeletFlag ]
  );

  # The condition sets $K0S_TOKEN_ARGUMENT. If it is empty, systemd passes no argument.
  command = concatStringsSep " " (
    [
      "${config.services.k0s.package}/bin/k0s"
      (if isController then "controller" else "worker")
      "--data-dir=${dataDirectory}"
    ]
    ++ optionals isController [
      "--config=${configuration}"
      # These components would replace the binary in place, which the Nix store does not allow.
      "--disable-components=autopilot,update-prober"
    ]
    # The node gets only the site's taints.
    ++ optional (isController && isWorker) "--enable-worker --no-taints"
    ++ [ "$K0S_TOKEN_ARGUMENT" ]
    ++ withKubeletFlags kubeletFlags config.services.k0s.extraArgs
  );
in
{
  imports = [
    ./host-paths.nix
    ./mirrors.nix
  ];

  options.k0s-node = {
    enable = mkEnableOption "k0s on this machine";

    role = mkOption {
      type = types.enum [
        "controller"
        "worker"
        "controller+worker"
      ];
      description = "Whether the node runs the control plane, workloads, or both.";
      example = "worker";
    };

    version = mkOption {
      type = types.nullOr (types.strMatching "1\\.[0-9]+");
      default = null;
      description = ''
        The minor version of k0s. null: the default package of k0s-nix, whose minor version changes
        with an update of that flake.
      '';
      example = "1.36";
    };

    address = mkOption {
      type = types.str;
      description = "The address of the node. Its API and its etcd are reached there.";
      example = "192.0.2.21";
    };

    endpoint = mkOption {
      type = types.nullOr types.str;
      default = null;
      description = ''
        Where clients reach the API: a virtual IP, a load balancer or a controller. null: only at
        the addresses of the controllers.
      '';
      example = "192.0.2.20";
    };

    # Except for `interface`, all controllers must have the same values.
    virtualIp = {
      address = mkOption {
        type = types.nullOr types.str;
        default = null;
        description = ''
          A free address in the network of the controllers. k0s keeps it on a running controller,
          with VRRP, and serves the API there.
        '';
        example = "192.0.2.20";
      };
      prefixLength = mkOption {
        type = types.ints.between 1 32;
        default = 32;
        description = "The prefix of that network, or 32.";
        example = 24;
      };
      routerId = mkOption {
        type = types.ints.between 1 255;
        default = 51;
        description = "No other VRRP router in the LAN may have it.";
        example = 20;
      };
      password = mkOption {
        type = types.strMatching "[A-Za-z0-9]{1,8}";
        default = "k0s";
        description = "Keeps the VRRP routers of two clusters apart. It is not a secret.";
        example = "prod";
      };
      interface = mkOption {
        type = types.str;
        default = "";
        description = "The name or the MAC of the network card. Empty: that of the default route.";
        example = "eth0";
      };
    };

    apiNames = mkOption {
      type = types.listOf types.str;
      default = [ ];
      description = "Additional SANs of the API certificate.";
      example = [ "k0s.example.org" ];
    };

    nodeLocalLoadBalancing = mkOption {
      type = types.bool;
      # The clusters of the first release have neither a version nor these load balancers.
      default = cfg.version != null;
      defaultText = "config.k0s-node.version != null";
      description = ''
        Whether each worker has a load balancer for the API. It must be the same on all controllers.
        Do not change it in a cluster that exists.
      '';
      example = false;
    };

    podNetwork = mkOption {
      type = types.str;
      default = "10.244.0.0/16";
      description = "The network of the pods. Do not change it in a cluster that exists.";
      example = "10.32.0.0/16";
    };

    serviceNetwork = mkOption {
      type = types.str;
      default = "10.96.0.0/12";
      description = "The network of the services. Do not change it in a cluster that exists.";
      example = "10.64.0.0/16";
    };

    dualStack = mkOption {
      type = types.nullOr (types.attrsOf (types.strMatching "[0-9a-f:]+(/[0-9]+)?"));
      default = null;
      description = ''
        For a cluster with both families: the IPv6 `address` of the node, `podNetwork` and
        `serviceNetwork`. Do not change the networks in a cluster that exists.
      '';
      example = {
        address = "2001:db8::21";
        podNetwork = "fd00:10:244::/56";
        serviceNetwork = "fd00:10:96::/108";
      };
    };

    tokenFile = mkOption {
      type = types.strMatching "/[A-Za-z0-9._/-]+";
      default = "/etc/k0s/k0stoken";
      description = ''
        Where the provider writes the join token. The file remains after the join, with a dummy
        token, and must survive a reboot.
      '';
      example = "/var/lib/secrets/k0stoken";
    };

    persistentPaths = mkOption {
      type = types.listOf types.str;
      default = [
        "/var/lib/rook"
        "/var/openebs/local"
      ];
      description = ''
        Directories of a worker where pods keep data. They must be on a volume. The default has
        the directories of Rook and OpenEBS; if you use neither, set an empty list.
      '';
      example = [ "/data/openebs" ];
    };

    retainVolumes = mkOption {
      type = types.bool;
      default = false;
      description = ''
        Whether this controller gives the volume of each new PVC the reclaim policy Retain.
      '';
      example = true;
    };

    pvcBackups = mkOption {
      type = types.bool;
      default = false;
      description = ''
        Whether this worker backs up its PVCs. The provider gives it the agent and the keys.
      '';
      example = true;
    };

    backup = {
      schedule = mkOption {
        type = types.enum [
          "none"
          "hourly"
          "daily"
          "weekly"
        ];
        default = "none";
        description = ''
          How often one of the controllers makes an encrypted backup of the cluster in its /etc
          share.
        '';
        example = "daily";
      };
      recipients = mkOption {
        type = types.listOf types.str;
        default = [ ];
        description = "Public keys of age or SSH for which a backup is encrypted.";
        example = [ "age1..." ];
      };
      keep = mkOption {
        type = types.ints.positive;
        default = 7;
        description = "How many backups stay in the share until the provider takes them.";
        example = 30;
      };
    };

    clusterName = mkOption {
      type = types.strMatching "[a-z0-9]([a-z0-9-]*[a-z0-9])?";
      default = "k0s";
      description = "The name of the cluster. It must be the same on all members.";
      example = "production";
    };
  };

  config = mkIf cfg.enable (mkMerge [
    {
      assertions = [
        {
          assertion = hasK0s;
          message =
            "${node}: the module k0s-node requires k0s-nix; import k0s-nix.nixosModules.default.";
        }
        {
          # k0s-nix had these units before 2026-08-20.
          assertion = !(services ? k0scontroller || services ? k0sworker);
          message =
            "${node}: this k0s-nix has no unit k0s; update the flake input k0s-nix to "
            + "github:nix-community/k0s-nix of 2026-08-22 or newer.";
        }
        {
          # Otherwise, the host would close the pods that this setting has kept open.
          assertion = !(services ? pod-firewall);
          message =
            "${node}: the unit pod-firewall is now a rule on the host; remove "
            + "systemd.services.pod-firewall from your modules. If it was disabled, set "
            + "cluster.podFirewall: false in the site file.";
        }
        {
          assertion = lostPaths == [ ];
          message =
            "${node}: ${concatStringsSep ", " lostPaths} would be lost at each reboot, because the "
            + "root file system is in memory; add a volume with the mount point /var to the VM"
            + optionalString isWorker ", or remove unused directories from k0s-node.persistentPaths"
            + ".";
        }
        {
          assertion = !(hasPrefix "/run/" cfg.tokenFile);
          message =
            "${node}: k0s-node.tokenFile is below /run, which is lost at each reboot; use a path "
            + "below /etc.";
        }
        {
          # k0s-condition.sh expects the log beside the database.
          assertion = !((config.services.k0s.spec.storage.etcd.extraArgs or { }) ? wal-dir);
          message =
            "${node}: etcd's wal-dir must stay in its data directory; remove it from "
            + "services.k0s.spec.storage.etcd.extraArgs.";
        }
        {
          # Cilium restores its rules only every 30 minutes: cilium/cilium#34661. NixOS enables
          # flushRuleset by default if there is a networking.nftables.ruleset.
          assertion = !(isWorker && nftables.enable && nftables.flushRuleset);
          message =
            "${node}: networking.nftables.flushRuleset deletes the rules of Cilium when the "
            + "firewall changes; set it to false and move your rules to "
            + "networking.nftables.tables.";
        }
      ];

      warnings = optional (cfg.version == null) (
        "${node}: an update of k0s-nix can change the minor version of k0s; set cluster, with "
        + "name and k0sVersion, in the site, or k0s-node.version without mkSite."
      );

      # Warnings and guides have commands with k0s and openssl. Backups on request use age.
      environment.systemPackages = [
        config.services.k0s.package
        pkgs.openssl
      ]
      ++ optional isController pkgs.age;

      networking.firewall = {
        # Cilium sets its own rules.
        enable = mkDefault false;
        # The reverse path filter drops pod traffic: cilium/cilium#31565.
        checkReversePath = mkDefault false;
        # For users who enable the firewall.
        allowedTCPPorts =
          # etcd, the API, konnectivity, the join API
          optionals isController [
            2380
            6443
            8132
            9443
          ]
          # Cilium's health checks, Hubble, the kubelet
          ++ optionals isWorker [
            4240
            4244
            10250
          ];
        # VXLAN
        allowedUDPPorts = optional isWorker 8472;
      };

      # networkd must not remove Cilium's routes and rules when it restarts.
      systemd.network.config.networkConfig = {
        ManageForeignRoutes = false;
        ManageForeignRoutingPolicyRules = false;
      };
    }

    # So a networkd that restarts also keeps the route through a previous gateway.
    (mkIf (config.microvm-guest.network or null != null) {
      systemd.services.pulumi-microvm-gateways = {
        description = "Remove the default routes through previous gateways";
        wantedBy = [ "multi-user.target" ];
        after = [ "systemd-networkd.service" ];
        path = [ pkgs.iproute2 ];
        serviceConfig = {
          Type = "oneshot";
          RemainAfterExit = true;
        };
        script = ''
          record=/run/pulumi-microvm-gateways
          gateways="${toString gateways}"
          for previous in $(cat "$record" 2>/dev/null); do
            case " $gateways " in *" $previous "*) continue ;; esac
            # After a reload, networkd has removed it already.
            ip route delete default via "$previous" proto static 2>/dev/null || true
          done
          echo "$gateways" >"$record"
        '';
      };
    })

    (mkIf (hasBackupTimer || hasBackupAgent) {
      environment.systemPackages = [ pkgs.restic ];
      # For the bucket alone, also in a backup that a command starts: backup-agent.sh.
      environment.etc."k0s/backup-proxy" = mkIf hasProxy {
        text = ''
          HTTP_PROXY=${toString proxy.httpProxy}
          HTTPS_PROXY=${toString proxy.httpsProxy}
          NO_PROXY=${toString proxy.noProxy}
        '';
      };
    })

    (mkIf hasBackupAgent {
      # Commands run the agent too, over SSH.
      environment.systemPackages = agentPrograms;
      systemd.services.pvc-backup = {
        description = "Start of the backups of PVCs that are due";
        after = [ "k0s.service" ];
        path = agentPrograms ++ [ pkgs.restic ];
        restartIfChanged = false;
        serviceConfig = {
          Type = "oneshot";
          # It fails while the API does not answer. A failed unit would fail a live switch.
          ExecStart = "-/bin/sh ${scriptOf "backup-timer"}";
        };
      };
      systemd.timers.pvc-backup = {
        wantedBy = [ "timers.target" ];
        timerConfig.OnCalendar = "*:0/5";
      };
    })

    (mkIf (isController && cfg.retainVolumes) {
      systemd.services.k0s-retain = {
        description = "Retention of the volumes of new PVCs";
        # It stops before k0s, because its watch would hold up the end of the API server.
        partOf = [ "k0s.service" ];
        after = [ "k0s.service" ];
        # A live switch starts only what the target wants.
        wantedBy = [
          "k0s.service"
          "multi-user.target"
        ];
        serviceConfig = {
          ExecStart = "/bin/sh ${scriptOf "k0s-retain-watch"}";
          Restart = "always";
        };
      };
    })

    (mkIf isWorker {
      systemd.services.k0s-name-holder = {
        description = "Hold of the node's name against a replaced VM";
        wantedBy = [ "multi-user.target" ];
        serviceConfig = {
          ExecStart = "/bin/sh ${scriptOf "k0s-name-holder"}";
          Restart = "always";
        };
      };
    })

    (mkIf hasBackupTimer {
      systemd.services.k0s-backup = {
        description = "Encrypted backup of the k0s cluster";
        after = [ "k0s.service" ];
        path = [ pkgs.age ];
        # During a live switch, the backup service waits for the lock that the switch holds. A
        # restart would make the switch wait for the backup.
        restartIfChanged = false;
        serviceConfig = {
          Type = "oneshot";
          ExecStart = "/bin/sh ${backupScript} ${recipients} ${toString cfg.backup.keep}";
          Nice = 10;
          IOSchedulingClass = "idle";
        };
      };
      # The timer starts on all controllers at the same time, and they agree on the one that makes
      # the backup.
      systemd.timers.k0s-backup = {
        wantedBy = [ "timers.target" ];
        timerConfig = {
          OnCalendar = cfg.backup.schedule;
          Persistent = true;
        };
      };
    })

    (mkIf hasVirtualIp {
      assertions = [
        {
          assertion = builtins.length holders < 2;
          message =
            "${node}: cluster.api.virtualIp and your modules both set the virtual IP "
            + "${virtualIp.address}; remove controlPlaneLoadBalancing from your modules.";
        }
      ];

      # Otherwise, a live switch can remove the virtual IP.
      systemd.network.networks = mkIf (config.microvm-guest.network or null != null) {
        "10-site".networkConfig.KeepConfiguration = mkDefault "static";
      };

      # For users who enable the firewall. Protocol 112 is VRRP.
      networking.firewall = {
        # k0s redirects the API's port of the virtual IP to its proxy.
        allowedTCPPorts = [ 6444 ];
        extraInputRules = mkIf nftables.enable "meta l4proto 112 accept";
        extraCommands = mkIf (!nftables.enable) "iptables -w -A nixos-fw -p 112 -j nixos-fw-accept";
      };
    })

    (mkIf isWorker shutdown.settings)

    (mkIf isWorker {
      # systemd sets rp_filter of each new interface: cilium/cilium#10645.
      boot.kernel.sysctl = {
        "net.ipv4.ip_forward" = mkDefault 1;
        "net.ipv6.conf.all.forwarding" = mkIf isDualStack 1;
        "net.ipv4.conf.all.rp_filter" = mkDefault 0;
        "net.ipv4.conf.default.rp_filter" = mkDefault 0;
        "net.ipv4.conf.lxc*.rp_filter" = mkDefault 0;
        "net.ipv4.conf.cilium_*.rp_filter" = mkDefault 0;
      };

      # Rook's volumes use these modules. Its pods cannot load the modules of a NixOS kernel:
      # rook/rook#10121.
      boot.kernelModules = [
        "rbd"
        "ceph"
        "nbd"
      ];

      # ceph-volume runs the node's LVM programs, and searches the PATH of its container for them.
      systemd.tmpfiles.rules = [ "L /usr/sbin - - - - /run/current-system/sw/bin" ];

      # Cilium marks the packets that it redirects to its proxies, such as that for DNS. Its own
      # rule accepts them, but in nftables each table must do so.
      networking.firewall.extraInputRules =
        mkIf nftables.enable "meta mark & 0xf00 == 0x200 accept";
    })

    (optionalAttrs hasK0s {
      services.k0s = {
        enable = true;
        inherit (cfg) role tokenFile clusterName;
        package = mkIf (cfg.version != null) (mkDefault package);
        spec = {
          api = {
            inherit (cfg) address;
            sans = unique (
              [ cfg.address ]
              ++ optional (cfg.endpoint != null) cfg.endpoint
              ++ cfg.apiNames
              ++ optional hasVirtualIp virtualIp.address
            );
          }
          # With node-local load balancing, k0s must not use another load balancer. The only
          # controller needs none.
          // optionalAttrs
            (!cfg.nodeLocalLoadBalancing && cfg.endpoint != null && cfg.endpoint != cfg.address)
            { externalAddress = cfg.endpoint; };
          network = {
            provider = "custom";
            kubeProxy.disabled = true;
            podCIDR = cfg.podNetwork;
            serviceCIDR = cfg.serviceNetwork;
            nodeLocalLoadBalancing.enabled = cfg.nodeLocalLoadBalancing;
          }
          // optionalAttrs hasVirtualIp {
            controlPlaneLoadBalancing = {
              enabled = true;
              keepalived.vrrpInstances = [
                {
                  virtualIPs = [ "${virtualIp.address}/${toString virtualIp.prefixLength}" ];
                  virtualRouterID = virtualIp.routerId;
                  authPass = virtualIp.password;
                  inherit (virtualIp) interface;
                }
              ];
            };
          };
          controllerManager.extraArgs = mkIf isDualStack {
            node-cidr-mask-size-ipv6 = mkDefault (toString nodePrefix);
          };
          # The default of k0s-nix is the loopback address, which other controllers cannot reach.
          storage.etcd.peerAddress = cfg.address;
        };
      };

      environment.etc.${condition}.source = scriptOf "k0s-condition";
      # A user's own file, with mkForce, may lack the lifetimes, but not the second family.
      environment.etc."k0s/k0s.yaml".source =
        if isDualStack then
          mkForce completedConfiguration
        else
          mkIf isController (lib.mkOverride 99 completedConfiguration);

      systemd.services.k0s = {
        # k0s needs the node's address. microvm-guest delays this target until the address is set.
        wants = [ "network-online.target" ];
        after = [ "network-online.target" ];
        # The condition needs these programs.
        path = [
          pkgs.gzip
          pkgs.openssl
        ];
        # k0s passes these to containerd, without the prefix. HTTPS_PROXY would also apply to k0s,
        # whose connections to other members must not use the proxy.
        environment = mkIf isWorker {
          CONTAINERD_HTTP_PROXY = proxy.httpProxy;
          CONTAINERD_HTTPS_PROXY = proxy.httpsProxy;
          CONTAINERD_NO_PROXY = proxy.noProxy;
        };
        # The path of the configuration stays the same when its content changes.
        restartTriggers = optional isController config.environment.etc."k0s/k0s.yaml".source;
        unitConfig = {
          # Our condition decides instead, because a founder has no token.
          ConditionPathExists = mkForce [ ];
          # Without its volume, a member would look like a machine without data.
          RequiresMountsFor = dataDirectory;
          # A system without the role does not stop k0s. The member must leave the cluster first.
          X-StopOnRemoval = false;
        };
        serviceConfig = {
          ExecCondition = concatStringsSep " " [
            "/bin/sh"
            "/etc/${condition}"
            dataDirectory
            (if isController then "controller" else "worker")
            cfg.tokenFile
            cfg.clusterName
          ];
          EnvironmentFile = "-/run/pulumi-microvm/k0s.env";
          ExecStart = mkForce command;
          # k0s-nix waits for 120 s, too long for a join that fails once.
          RestartSec = mkForce 10;
        };
      };
    })
  ]);
}
