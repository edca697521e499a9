# The k0s of a machine with a role, after nixos/modules/k0s-node.nix and the k0s-nix below it:
# docs/design.md#when-k0s-starts. What differs from them:
# - The program is the lab's stand-in (lab/k0s). A package is only a script that starts it, so a
#   version that changes restarts k0s as a real one does. If the flake has real-k0s.json, the
#   script starts a real k0s with the module's configuration and the lab's images: lab/realK0s.
# - k0s's waits are short, etcd does not wait for the disk, and k0s stops its API server sooner.
# - A start that fails is repeated after 3 s, not 10 s.
# - The API servers have an audit log, for tests.
#
# generated     for a real k0s: the configuration that the module generates
# k0sArguments  for a real kubelet: what the module puts at the end of the command
{
  build,
  machine,
  generated,
  k0sArguments ? [ ],
}:
let
  inherit (builtins)
    concatStringsSep
    fromJSON
    hashString
    pathExists
    readFile
    toJSON
    ;

  inherit (machine) cluster role;
  isController = role != "worker";
  isWorker = role != "controller";
  programs = "/usr/local/lib/pulumi-microvm-lab/programs";
  data = "/var/lib/k0s";

  real = if pathExists ./real-k0s.json then fromJSON (readFile ./real-k0s.json) else null;

  # The lab has one build of Kubernetes. The stand-in reports the minor version that the site names.
  version = real.version or "${cluster.k0sVersion}.3+k0s.2";

  package = build {
    name = "k0s-${version}";
    args = [ ./scripts/k0s/build-package.sh ];
    inherit programs version;
    real = real.program or "";
  };

  # With node-local load balancing, k0s must not use another load balancer.
  externalAddress =
    if
      !cluster.nodeLocalLoadBalancing
      && cluster ? endpoint
      && cluster.endpoint != machine.network.ip
    then
      { externalAddress = cluster.endpoint; }
    else
      { };

  virtualIp =
    if cluster ? virtualIp then
      {
        controlPlaneLoadBalancing = {
          enabled = true;
          type = "Keepalived";
          keepalived.vrrpInstances = [
            (with cluster.virtualIp; {
              virtualIPs = [ "${address}/${toString prefixLength}" ];
              virtualRouterID = routerId;
              authPass = password;
              interface = cluster.virtualIp.interface or "";
            })
          ];
        };
      }
    else
      { };

  isDualStack = cluster ? dualStack;
  ipv6 = builtins.head (builtins.split "/" (builtins.elemAt machine.network.card.addresses 1));
  ifDualStack = value: if isDualStack then value else { };
  podPrefix = fromJSON (builtins.elemAt (builtins.split "/" cluster.dualStack.podNetwork) 2);

  ca = {
    expiresAfter = "87600h";
    certificatesExpireAfter = "87600h";
  };

  auditArguments = {
    audit-log-path = "/var/log/k0s-audit.log";
    audit-policy-file = "/etc/k0s/audit.yaml";
  };

  merge =
    old: new:
    old
    // builtins.mapAttrs (
      name: value: if builtins.isAttrs value then merge (old.${name} or { }) value else value
    ) new;

  realConfiguration = merge generated {
    spec = {
      inherit (real) images;
      api.extraArgs = auditArguments;
      network.nodeLocalLoadBalancing = { inherit (real) envoyProxy; };
      storage.etcd.extraArgs.unsafe-no-fsync = "true";
      # A default of k0s-nix, which its stand-in lacks.
      telemetry.enabled = false;
    };
  };

  configuration =
    if isController && real != null then
      toJSON realConfiguration
    else if isController then
      toJSON {
        apiVersion = "k0s.k0sproject.io/v1beta1";
        kind = "ClusterConfig";
        metadata.name = cluster.name;
        spec = {
          api = {
            inherit ca;
            address = machine.network.ip;
            sans =
              [ machine.network.ip ]
              ++ (if cluster ? endpoint then [ cluster.endpoint ] else [ ])
              ++ cluster.sans or [ ];
            extraArgs = auditArguments;
          }
          // externalAddress;
          network = {
            provider = "custom";
            kubeProxy.disabled = true;
            podCIDR = cluster.podNetwork;
            serviceCIDR = cluster.serviceNetwork;
            nodeLocalLoadBalancing.enabled = cluster.nodeLocalLoadBalancing;
          }
          // virtualIp
          // ifDualStack {
            dualStack = {
              enabled = true;
              IPv6podCIDR = cluster.dualStack.podNetwork;
              IPv6serviceCIDR = cluster.dualStack.serviceNetwork;
            };
          };
          storage = {
            type = "etcd";
            etcd = {
              inherit ca;
              peerAddress = machine.network.ip;
              extraArgs.unsafe-no-fsync = "true";
            };
          };
          telemetry.enabled = false;
        }
        // ifDualStack {
          controllerManager.extraArgs.node-cidr-mask-size-ipv6 = toString (podPrefix + 8);
        };
      }
    else
      "";

  command = concatStringsSep " " (
    [
      "${package}/bin/k0s"
      (if isController then "controller" else "worker")
      "--data-dir=${data}"
    ]
    ++ (
      if isController then
        [
          "--config=/etc/k0s/k0s.yaml"
          "--disable-components=autopilot,update-prober"
        ]
      else
        [ ]
    )
    ++ (if isController && isWorker then [ "--enable-worker --no-taints" ] else [ ])
    ++ (
      if isWorker && isDualStack then
        [ "--kubelet-extra-args=--node-ip=${machine.network.ip},${ipv6}" ]
      else
        [ ]
    )
    ++ [ "$K0S_TOKEN_ARGUMENT" ]
    ++ k0sArguments
    ++ (if isController then [ "--api-server-stop-timeout=4s" ] else [ ])
  );

  condition = concatStringsSep " " [
    "/bin/sh ${programs}/k0s-condition ${data}"
    (if isController then "controller" else "worker")
    "/etc/k0s/k0stoken ${cluster.name}"
  ];

  servicePath = "Environment=PATH=/usr/local/lib/pulumi-microvm-lab/path/service";
  # What k0s-node.nix adds to the PATH of k0s for its condition, and what k0s-nix adds.
  unitPrograms = build {
    name = "k0s-unit-programs";
    args = [
      (builtins.toFile "build.sh" ''
        set -e
        mkdir -p "$out/bin"
        ln -s /usr/bin/{gzip,openssl,mount,umount} /usr/sbin/modprobe "$out/bin"
      '')
    ];
  };

  unit = concatStringsSep "\n" (
    [
      "[Unit]"
      "Description=k0s - Zero Friction Kubernetes"
      # The second one is part of the first on NixOS. k0s requires the guest's address.
      "Wants=network-online.target systemd-networkd-wait-online.service"
      "After=network-online.target systemd-networkd-wait-online.service"
      "RequiresMountsFor=${data}"
      # The lab may still build it. A start in the meantime must not use up a founding mark.
      "ConditionPathExists=${programs}/k0s/k0s"
      "StartLimitIntervalSec=5"
      "StartLimitBurst=10"
      "X-StopOnRemoval=false"
    ]
    # Its path stays the same when its content changes.
    ++ (if isController then [ "X-Restart-Triggers=${hashString "sha256" configuration}" ] else [ ])
    ++ [
      ""
      "[Service]"
      "${servicePath}:${unitPrograms}/bin"
      "EnvironmentFile=-/run/pulumi-microvm/k0s.env"
      "ExecCondition=${condition}"
      "ExecStart=${command}"
      "Restart=always"
      "RestartSec=3"
      "KillMode=process"
      "TimeoutStartSec=0"
      "Delegate=yes"
      "LimitNOFILE=999999"
      "TasksMax=infinity"
      ""
    ]
  );
  # Of a controller with a schedule. The lab has no timers: tests start it.
  backupUnit =
    if cluster ? backup then
      concatStringsSep "\n" [
        "[Unit]"
        "Description=Encrypted backup of the k0s cluster"
        "After=k0s.service"
        ""
        "[Service]"
        servicePath
        "Type=oneshot"
        "X-RestartIfChanged=false"
        "ExecStart=/bin/sh ${programs}/k0s-backup-timer ${recipients} ${keep}"
        ""
      ]
    else
      "";
  retainUnit =
    if cluster.retainVolumes or false then
      concatStringsSep "\n" [
        "[Unit]"
        "Description=Retention of the volumes of new PVCs"
        "PartOf=k0s.service"
        "After=k0s.service"
        ""
        "[Service]"
        servicePath
        "ExecStart=/bin/sh ${programs}/k0s-retain-watch"
        "Restart=always"
        ""
      ]
    else
      "";
  nameHolderUnit =
    if isWorker then
      concatStringsSep "\n" [
        "[Unit]"
        "Description=Hold of the node's name against a replaced VM"
        ""
        "[Service]"
        servicePath
        "ExecStart=/bin/sh ${programs}/k0s-name-holder"
        "Restart=always"
        ""
      ]
    else
      "";
  # Of a worker whose site has a bucket. Tests start it too.
  pvcBackupUnit =
    if cluster.pvcBackups or false then
      concatStringsSep "\n" [
        "[Unit]"
        "Description=Start of the backups of PVCs that are due"
        "After=k0s.service"
        ""
        "[Service]"
        servicePath
        "Type=oneshot"
        "X-RestartIfChanged=false"
        "ExecStart=-/bin/sh ${programs}/backup-timer"
        ""
      ]
    else
      "";
  keep = toString cluster.backup.keep;
  recipients = builtins.toFile "k0s-backup-recipients" (
    concatStringsSep "\n" (cluster.backup.recipients ++ [ "" ])
  );
in
{
  inherit
    package
    configuration
    unit
    backupUnit
    retainUnit
    nameHolderUnit
    pvcBackupUnit
    ;
  # What mkSite tells of the k0s of a member.
  facts = {
    inherit version;
    unit = hashString "sha256" unit;
    configuration = hashString "sha256" configuration;
  };
}
