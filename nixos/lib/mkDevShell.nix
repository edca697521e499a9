# A shell with all tools for working on a site. The caller supplies `pkgs`, because this flake has
# no nixpkgs.
pkgs:
let
  # A package that is too old is left out, because it would hide the one that you install.
  since =
    oldest: package: more:
    if builtins.compareVersions package.version oldest >= 0 then [ package ] ++ more else [ ];

  # The version that the template's Pulumi.yaml requires. nixpkgs renamed the language host in 2025.
  pulumi = since "3.259" pkgs.pulumi [
    (pkgs.pulumiPackages.pulumi-nodejs or pkgs.pulumiPackages.pulumi-language-nodejs)
  ];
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
    # runs the installer of Pulumi, if nixpkgs has only an older version
    pkgs.curl
    # the checks
    pkgs.jq
    pkgs.shellcheck
  ]
  ++ pulumi
  # nixos-26.05 has Helm 3
  ++ since "4" pkgs.kubernetes-helm [ ];

  # `pulumi-microvm` is a program of the project's npm packages.
  shellHook = ''
    export PATH="${installed}$PATH:$PWD/node_modules/.bin:$HOME/.pulumi/bin"
    ${savedKeys}
  '';
}
