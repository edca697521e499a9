# A shell with all tools for working on a site. The caller supplies `pkgs`, because this flake has
# no nixpkgs.
pkgs:
let
  # A package that is too old is left out, because it would hide the one that you install.
  ifSince =
    oldest: version: package:
    if builtins.compareVersions version oldest >= 0 then [ package ] else [ ];

  # The engine warns in each run unless its language host lies beside it, and it resolves links to
  # itself. The plugins `command` and `kubernetes` of nixpkgs are left out: they are older than our
  # SDKs, and would hide the versions that the engine downloads.
  pulumiWithLanguageHost = pkgs.runCommand "pulumi-${pkgs.pulumi.version}" { } ''
    mkdir -p "$out/bin"
    cp ${pkgs.pulumi}/bin/pulumi "$out/bin"
    ln -s ${pkgs.pulumiPackages.pulumi-nodejs}/bin/* "$out/bin"
    ln -s ${pkgs.pulumi}/share "$out"
  '';
  # The version that the template's Pulumi.yaml requires. NixOS 26.11 has it, and 26.05 does not.
  pulumi = ifSince "3.259" pkgs.pulumi.version pulumiWithLanguageHost;
  # Pulumi's installer writes there. It must come before an older Pulumi of the system.
  installed = if pulumi == [ ] then "$HOME/.pulumi/bin:" else "";

  # Tells `pulumi` and `sops` where `init` has saved the project's keys, unless you have set your
  # own. PULUMI_MICROVM_SHELL_PASSPHRASE_FILE keeps `pulumi-microvm` from using this passphrase for
  # another project.
  savedKeys = ''
    useSavedKeys() {
      local config="''${XDG_CONFIG_HOME:-$HOME/.config}" project passphrase ageKey
      project=$(sed -n 's/^name:[^[:alnum:]_.-]*\([[:alnum:]_.-]*\).*/\1/p' Pulumi.yaml)
      passphrase="$config/pulumi-microvm/$project.passphrase"
      ageKey="$config/sops/age/$project.agekey"
      if [ -f "$passphrase" ] &&
        [ -z "''${PULUMI_CONFIG_PASSPHRASE+set}''${PULUMI_CONFIG_PASSPHRASE_FILE-}" ]; then
        export PULUMI_CONFIG_PASSPHRASE_FILE="$passphrase"
        export PULUMI_MICROVM_SHELL_PASSPHRASE_FILE="$passphrase"
      fi
      if [ -f "$ageKey" ]; then export SOPS_AGE_KEY_FILE="''${SOPS_AGE_KEY_FILE:-$ageKey}"; fi
    }
    if [ -f Pulumi.yaml ]; then useSavedKeys; fi
    unset -f useSavedKeys
  '';
in
pkgs.mkShell {
  packages = [
    # the program
    pkgs.nodejs
    pkgs.git
    pkgs.openssh
    # the cluster
    pkgs.kubectl
    pkgs.fluxcd
    pkgs.cilium-cli
    # secrets
    pkgs.age
    pkgs.sops
    pkgs.openssl
    # opens the backups in a recovery
    pkgs.restic
    # reaches the apps
    pkgs.curl
    # the checks
    pkgs.jq
    pkgs.shellcheck
  ]
  ++ pulumi
  # nixos-26.05 has Helm 3
  ++ ifSince "4" pkgs.kubernetes-helm.version pkgs.kubernetes-helm;

  # `pulumi-microvm` is a program of the project's npm packages.
  shellHook = ''
    export PATH="${installed}$PATH:$PWD/node_modules/.bin:$HOME/.pulumi/bin"
    ${savedKeys}
  '';
}
