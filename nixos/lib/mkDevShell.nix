# A shell with all tools for working on a site. The caller supplies `pkgs`, because this flake has
# no nixpkgs.
pkgs:
let
  # A package that is too old is left out, because it would hide the one that you install.
  since =
    oldest: package: more:
    if builtins.compareVersions package.version oldest >= 0 then [ package ] ++ more else [ ];
in
pkgs.mkShell {
  packages = [
    # the program
    pkgs.nodejs
    pkgs.git
    pkgs.openssh
    # evaluates machines in parallel
    # the cluster
    pkgs.kubectl
    pkgs.fluxcd
    pkgs.cilium-cli
    # secrets
    pkgs.age
    pkgs.sops
    pkgs.openssl
    # runs the installer of Pulumi, if nixpkgs has only an older version
    pkgs.curl
    # the checks
    pkgs.jq
    pkgs.shellcheck
  ]
  # the version that the template's Pulumi.yaml requires
  ++ since "3.256" pkgs.pulumi [
    # nixpkgs renamed it in 2025
    (pkgs.pulumiPackages.pulumi-nodejs or pkgs.pulumiPackages.pulumi-language-nodejs)
  ]
  # nixos-26.05 has Helm 3
  ++ since "4" pkgs.kubernetes-helm [ ];

  # `pulumi-microvm` is a program of the project's npm packages. Pulumi's installer writes to
  # ~/.pulumi/bin.
  shellHook = ''
    export PATH="$PATH:$PWD/node_modules/.bin:$HOME/.pulumi/bin"
  '';
}
