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
    strategy:
      fail-fast: false
      matrix:
        # The release of the template, and the oldest one that we support.
        release: ["26.11", "26.05"]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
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
          sed -i 's|/nixos-[0-9.]*"|/nixos-${{ matrix.release }}"|' flake.nix
          git init -q && git add -A
          nix flake lock --override-input pulumi-microvm "path:$GITHUB_WORKSPACE"

      - name: Its systems evaluate
        working-directory: ${{ runner.temp }}/site
        run: nix flake check --override-input pulumi-microvm "path:$GITHUB_WORKSPACE"

      - run: npm ci
      - name: The contract suite, with the inputs of that site
        run: |
          nix flake archive --json --override-input pulumi-microvm "path:$GITHUB_WORKSPACE" \
            "$RUNNER_TEMP/site" >"$RUNNER_TEMP/inputs.json"
          # The suite evaluates with an empty store, so the inputs must be outside of /nix/store.
          for name in nixpkgs microvm k0s-nix; do
            input=$(jq -er --arg name "$name" '.inputs[$name].path' "$RUNNER_TEMP/inputs.json")
            cp -r "$input" "$RUNNER_TEMP/$name"
            set -- "$@" "--$name" "$RUNNER_TEMP/$name"
          done
          sudo env "PATH=$PATH" npm run contract -- nixos "$@"

  modules:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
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
