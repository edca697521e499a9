# Evaluates the template's flake with real inputs, and returns what real.ts reads. It calls the
# flakes itself, so that nothing is fetched, copied to a store or built.
#
# nixpkgs, microvm, k0s  the directories of the inputs
# site                   a directory with site.json, and with modules.nix: more `modules` of mkSite
{
  nixpkgs,
  microvm,
  k0s,
  site,
}:
let
  inherit (import ./inputs.nix { inherit nixpkgs microvm k0s; }) callFlake inputs;
  inherit (inputs.nixpkgs) lib;

  ours = (import ../../../../flake.nix).outputs { };
  mkSite =
    arguments:
    ours.lib.mkSite (arguments // { modules = arguments.modules // import "${site}/modules.nix"; });
  flake = callFlake (toString ../../../../templates/site) (
    inputs
    // {
      inherit site;
      pulumi-microvm.lib = ours.lib // {
        inherit mkSite;
      };
    }
  );

  # The commands that build a runner. They call `keep TEXT` for the path of each script.
  runnerOf =
    { config, pkgs, ... }:
    inputs.microvm.lib.buildRunner {
      inherit pkgs;
      inherit (config.system.build) toplevel;
      microvmConfig = config.microvm // {
        inherit (config.networking) hostName;
        vmHostPackages = config.microvm.vmHostPackages // {
          writeShellScript = _: text: ''"$(keep ${lib.escapeShellArg text})"'';
          buildPackages = lib.genAttrs [ "runCommand" "runCommandLocal" ] (
            _: _: _: commands: commands
          );
        };
      };
    };

  # The sysctls that are lower than the default of NixOS.
  loweredOf =
    { config, options, ... }:
    let
      isOfNixos = { file, ... }: lib.hasPrefix "${nixpkgs}/" file;
      defaults = lib.concatMap (definition: lib.attrsToList definition.value) (
        builtins.filter isOfNixos options.boot.kernel.sysctl.definitionsWithLocations
      );
      isLowered =
        { name, value }:
        let
          default = if value._type or null == "override" then value.content else value;
          actual = config.boot.kernel.sysctl.${name};
        in
        builtins.isInt default && builtins.isInt actual && actual < default;
    in
    map ({ name, ... }: name) (builtins.filter isLowered defaults);

  # The options of the stand-in of tests/nix that this system lacks, or has with another default.
  unfaithfulOf =
    { config, options, ... }:
    let
      stubs = import ../../../../tests/nix/options.nix { inherit lib; };
      parts = [
        stubs.nixos
        stubs.nixpkgs
        (if options.microvm ? host then stubs.host else stubs.microvm)
      ]
      ++ lib.optional (options.services ? k0s) stubs.k0s;
      compare =
        path: stub:
        let
          real = lib.attrByPath path { } options;
          name = lib.concatStringsSep "." path;
          isSetting = lib.last (lib.init ([ "" ] ++ path)) == "settings";
          # A default with a description of its own depends on other options.
          isComparable =
            stub ? default
            && real ? default
            && !(real ? defaultText)
            && !(stub.default == [ ] || builtins.isAttrs stub.default);
        in
        if !(lib.isOption stub) then
          lib.concatLists (lib.mapAttrsToList (key: compare (path ++ [ key ])) stub)
        # The keys of `settings` are free: they exist only where a module sets them.
        else if !(lib.hasAttrByPath (if isSetting then lib.init path else path) config) then
          [ "${name} does not exist" ]
        else
          lib.optional (isComparable && real.default != stub.default)
            "${name} has the default ${builtins.toJSON real.default}";
    in
    lib.concatMap (part: compare [ ] part.options) parts;

  factsOf =
    _: { config, options, ... }@system:
    let
      isOurs =
        name: builtins.match "(microvm|pulumi-microvm|k0s|pvc-backup).*[.]service" name != null;
      units = config.environment.etc."systemd/system".source.buildCommand;
    in
    {
      units = lib.mapAttrs (_: unit: { inherit (unit) text wantedBy; }) (
        lib.filterAttrs (name: _: isOurs name) config.systemd.units
      );
      packages = map (package: package.name or "") config.environment.systemPackages;
      sshd = lib.filterAttrs (_: lib.isString) (
        lib.mapAttrs (
          _: value: if lib.isBool value then (if value then "yes" else "no") else value
        ) config.services.openssh.settings
      );
      nixFeatures = config.nix.settings.experimental-features or [ ];
      locale = config.i18n.defaultLocale;
      modules = {
        loweredSysctls = loweredOf system;
        unfaithfulOptions = unfaithfulOf system;
        activation = config.system.activationScripts.script;
        xfsAtBoot =
          config.boot.initrd.availableKernelModules
          ++ config.fileSystems."/var".options or [ ]
          ++ lib.optional (lib.hasInfix "systemd-growfs@.service" units) "systemd-growfs@.service";
      };
    }
    // lib.optionalAttrs (!(options.microvm ? host)) {
      runner = runnerOf system;
      rebuild = config.microvm.deploy.rebuild.drvPath;
    };
in
{
  output = flake.pulumiMicrovm;
  systems = lib.mapAttrs factsOf flake.nixosConfigurations;
}
