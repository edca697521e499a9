# Tests the NixOS modules with the real nixpkgs, microvm.nix and k0s-nix. tests/nix uses stand-ins.
name: nixos

on:
  push:
    branches: [main]
  pull_request:
  # The inputs change without us.
  schedule:
    - cron: "23 4 * * 1"

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: cachix/install-nix-action@v31
        with:
          extra_nix_config: |
            experimental-features = nix-command flakes

      - name: The flake
        run: nix flake check --no-write-lock-file

      # A separate repository, as users have it.
      - name: A site from the template
        run: |
          mkdir "$RUNNER_TEMP/site"
          cd "$RUNNER_TEMP/site"
          nix flake init -t "path:$GITHUB_WORKSPACE"
          git init -q && git add -A
          nix flake lock --override-input pulumi-microvm "path:$GITHUB_WORKSPACE"

      - name: Its systems evaluate
        working-directory: ${{ runner.temp }}/site
        run: nix flake check --override-input pulumi-microvm "path:$GITHUB_WORKSPACE"

      - name: Its output is what the program reads
        working-directory: ${{ runner.temp }}/site
        run: |
          nix eval --json --no-write-lock-file \
            --override-input pulumi-microvm "path:$GITHUB_WORKSPACE" \
            --override-input site "path:$PWD/site" .#pulumiMicrovm >output.json
          jq -e '.version == 1 and (.machines | keys == ["kc1", "kw1"])
            and (.hypervisors | keys == ["hv1"])
            and ([.machines[] | .toplevel.outputs.out, .closureInfo.drvPath, .outputs.out]
              | all(startswith("/nix/store/")))
            and (.machines.kw1.packages | has("k0s") and has("linux"))
            and ([.machines[].k0s] | all((.version | startswith("1.36."))
              and (.unit | length == 64) and (.configuration | length == 64)))' output.json

      - name: One unit of k0s for every controller
        working-directory: ${{ runner.temp }}/site
        run: |
          unit=$(nix eval --raw --no-write-lock-file \
            --override-input pulumi-microvm "path:$GITHUB_WORKSPACE" \
            '.#nixosConfigurations.kc1.config.systemd.units."k0s.service".text')
          printf '%s\n' "$unit"
          printf '%s\n' "$unit" | grep -q '^ExecCondition=/bin/sh /etc/k0s/condition /var/lib/k0s controller '
          printf '%s\n' "$unit" | grep -q '^ExecStart=.*/bin/k0s controller .*--config=/etc/k0s/k0s.yaml .*\$K0S_TOKEN_ARGUMENT$'
          if printf '%s\n' "$unit" | grep -q '^ConditionPathExists='; then exit 1; fi

      - name: An edit for one VM changes no other
        working-directory: ${{ runner.temp }}/site
        run: |
          mkdir edited
          jq '.machines.kw1.memoryMiB = 8192' site/site.json >edited/site.json
          nix eval --json --no-write-lock-file \
            --override-input pulumi-microvm "path:$GITHUB_WORKSPACE" \
            --override-input site "path:$PWD/edited" .#pulumiMicrovm >edited.json
          jq -en --slurpfile was output.json --slurpfile is edited.json \
            '$was[0].machines.kc1 == $is[0].machines.kc1
             and $was[0].machines.kw1 != $is[0].machines.kw1
             and $was[0].machines.kw1.toplevel == $is[0].machines.kw1.toplevel'

      - name: microvm.nix's own deployment works from the fallback
        working-directory: ${{ runner.temp }}/site
        run: |
          nix eval --raw --no-write-lock-file \
            --override-input pulumi-microvm "path:$GITHUB_WORKSPACE" \
            .#nixosConfigurations.kw1.config.microvm.deploy.rebuild.drvPath

  modules:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 22
          cache: npm
      - uses: cachix/install-nix-action@v31
      - run: npm ci
      # For NixOS's script that updates the accounts.
      - run: sudo apt-get update && sudo apt-get install -y libjson-perl libfile-slurp-perl
      # The tests of the bridge and of the accounts require root.
      - name: With the stand-in for nixpkgs' lib
        run: sudo env "PATH=$PATH" npm run jest -- --selectProjects nix
      - name: With the real one
        run: |
          fetched() { nix flake prefetch --json "$1" | jq -er .storePath; }
          nixpkgs=$(fetched github:NixOS/nixpkgs/nixos-unstable)
          k0s=$(fetched github:nix-community/k0s-nix)
          # The tests evaluate with an empty store, so the inputs must be outside of /nix/store.
          mkdir -p "$RUNNER_TEMP/nixpkgs"
          cp -r "$nixpkgs/lib" "$nixpkgs/nixos" "$RUNNER_TEMP/nixpkgs/"
          cp -r "$k0s" "$RUNNER_TEMP/k0s-nix"
          set -- "PATH=$PATH" "NIXPKGS_LIB=$RUNNER_TEMP/nixpkgs/lib"
          sudo env "$@" npm run jest -- --selectProjects nix
          sudo env "$@" "K0S_NIX=$RUNNER_TEMP/k0s-nix" \
            npm run jest -- --selectProjects nix -t k0s-node
