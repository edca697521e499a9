# The part of virtualization that runs Distribution as a pull-through cache of container images:
# docs/apps.md#a-cache-on-a-host.
#
# Each registry has its own process and port. A shared one would answer for quay.io/a/b with
# docker.io/a/b.
{
  config,
  lib,
  pkgs,
  ...
}:
let
  inherit (lib) mkIf mkOption types;
  inherit (config.networking) nftables proxy;
  cfg = config.microvm-virtualization.imageCache;
  withoutPrefix = address: builtins.head (lib.splitString "/" address);
  ip = withoutPrefix cfg.address;
  ports = builtins.attrValues cfg.ports;
  eachPort = rule: lib.concatMapStringsSep "\n" (port: rule (toString port)) ports;

  # Without a bridge, no VM is in the network of the uplink.
  isOfUplink =
    !(config.microvm-bridge.enable or false)
    && builtins.elem ip (map withoutPrefix (config.microvm-networks.uplink.addresses or [ ]));

  serverName = registry: if registry == "docker.io" then "registry-1.docker.io" else registry;
  unitName = registry: "image-cache-${builtins.replaceStrings [ ":" ] [ "-" ] registry}";
  settingsFile = registry: "${unitName registry}.json";
  eachRegistry =
    name: value:
    builtins.listToAttrs (
      map (registry: {
        name = name registry;
        value = value registry;
      }) (builtins.attrNames cfg.ports)
    );

  # It has no `storage.cache`: with that, an expired layer of two images is not cached again.
  settings =
    registry:
    builtins.toJSON {
      version = "0.1";
      log.level = "warn";
      http.addr = "${ip}:${toString cfg.ports.${registry}}";
      storage = {
        filesystem.rootdirectory = "/var/cache/${unitName registry}";
        # Otherwise, nothing expires. A cache accepts no deletion from a client.
        delete.enabled = true;
      };
      proxy = {
        remoteurl = "https://${serverName registry}";
        ttl = "168h";
      };
    };

  service = registry: {
    description = "Cache of the container images of ${registry}";
    wantedBy = [ "multi-user.target" ];
    wants = [ "network-online.target" ];
    after = [ "network-online.target" ];
    path = [ pkgs.distribution ];
    restartTriggers = [ (settings registry) ];
    environment = {
      # By default, Distribution sends traces to a local port.
      OTEL_TRACES_EXPORTER = "none";
      HTTPS_PROXY = proxy.httpsProxy;
      NO_PROXY = proxy.noProxy;
    };
    # Distribution does not start while its registry is unreachable. A failed unit, even one with
    # Restart=, would fail the switch of the host.
    script = ''
      until registry serve /etc/${settingsFile registry}; do sleep 10; done
    '';
    serviceConfig = {
      DynamicUser = true;
      CacheDirectory = unitName registry;
      ProtectHome = true;
    };
  };
in
{
  options.microvm-virtualization.imageCache = {
    address = mkOption {
      type = types.nullOr (types.strMatching "[1-9][0-9]*([.][0-9]+){3}/([89]|[12][0-9]|3[0-2])");
      default = null;
      description = ''
        The host's IPv4 address in the network of the VMs, with its prefix length. A cache of
        container images listens there, and the firewall admits only that network. null: no cache.
      '';
      example = "192.0.2.11/24";
    };

    ports = mkOption {
      type = types.attrsOf (types.ints.between 1024 65535);
      # As in temporaryClusters/commands/init/imageCache.ts.
      default = {
        "docker.io" = 5001;
        "quay.io" = 5002;
        "ghcr.io" = 5003;
        "registry.k8s.io" = 5004;
        "docker.gitea.com" = 5005;
      };
      description = "The cached registries, each with its port. A definition replaces them all.";
      example."docker.io" = 5001;
    };
  };

  config = mkIf (cfg.address != null) {
    assertions = [
      {
        assertion = !isOfUplink;
        message =
          "microvm-virtualization.imageCache.address: ${ip} is the address of the uplink, where no "
          + "VM is; use the host's address in the network of the VMs.";
      }
      {
        assertion = lib.unique ports == ports;
        message =
          "microvm-virtualization.imageCache.ports: two registries share a port; change one.";
      }
    ];

    environment.etc = eachRegistry settingsFile (registry: { text = settings registry; });
    systemd.services = eachRegistry unitName service;

    networking.firewall = {
      extraInputRules = mkIf nftables.enable (
        eachPort (port: "ip saddr ${cfg.address} ip daddr ${ip} tcp dport ${port} accept")
      );
      extraCommands = mkIf (!nftables.enable) (
        eachPort (
          port:
          "iptables -w -A nixos-fw -s ${cfg.address} -d ${ip} -p tcp --dport ${port} "
          + "-j nixos-fw-accept"
        )
      );
    };
  };
}
