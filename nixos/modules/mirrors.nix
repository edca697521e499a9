# The part of k0s-node that gives containerd mirrors of registries: docs/apps.md#mirrors.
{ config, lib, ... }:
let
  inherit (builtins) attrNames filter match;
  inherit (lib) mkDefault types;
  inherit (config.environment) etc;
  cfg = config.k0s-node;
  node = config.networking.hostName;
  registries = attrNames cfg.mirrors;

  # containerd takes only one directory. examples/recipes/own-mirror.nix uses the same one.
  directory = "k0s/containerd.d/certs.d";
  hostsFile = registry: "${directory}/${registry}/hosts.toml";

  # Without `server`, containerd asks the registry last. Its own dial_timeout is 30 s. It appends
  # /v2 to a path, which is wrong if the path has it in the middle.
  hostsText =
    registry:
    lib.concatMapStringsSep "\n" (url: ''
      [host."${url}"]
      capabilities = ["pull", "resolve"]
      dial_timeout = "1s"
      override_path = ${builtins.toJSON (match ".*[^/]/v2/.+" url != null)}
    '') (lib.unique cfg.mirrors.${registry});

  # Another directory would replace ours, and containerd refuses ours beside the old `mirrors`.
  isRivalLine =
    line:
    match "([^#]*[^#_])?(config_path|registry[.]mirrors).*" line != null
    && match ".*/etc/${directory}.*" line == null;
  isRival =
    name:
    match "k0s/containerd[.]d/[^/]+[.]toml" name != null
    && builtins.any isRivalLine (lib.splitString "\n" (toString etc.${name}.text));
in
{
  options.k0s-node.mirrors = lib.mkOption {
    type = types.attrsOf (types.listOf (types.strMatching "https?://[]A-Za-z0-9_.~:/[-]+"));
    default = { };
    description = "For each registry, the mirrors that containerd asks before it.";
    example."docker.io" = [ "http://192.0.2.11:5001" ];
  };

  config = lib.mkIf (cfg.enable && cfg.role != "controller" && cfg.mirrors != { }) {
    assertions = map (name: {
      assertion = false;
      message =
        "${node}: /etc/${name} of your modules conflicts with cluster.mirrors; remove its "
        + "config_path and registry.mirrors, and move your hosts.toml files to /etc/${directory}.";
    }) (filter isRival (attrNames etc));

    warnings = map (
      registry:
      "${node}: /etc/${hostsFile registry} of your modules replaces the mirrors of ${registry} in "
      + "cluster.mirrors; remove one of them."
    ) (filter (registry: etc.${hostsFile registry}.text != hostsText registry) registries);

    environment.etc = {
      "k0s/containerd.d/pulumi-microvm-mirrors.toml".text = ''
        version = 3
        [plugins."io.containerd.cri.v1.images".registry]
        config_path = "/etc/${directory}"
      '';
    }
    // builtins.listToAttrs (
      map (registry: {
        name = hostsFile registry;
        value.text = mkDefault (hostsText registry);
      }) registries
    );
  };
}
