# Boots real NixOS: a hypervisor in QEMU, its guests and the real k0s. See docs/design.md.
name: walkthrough

on:
  workflow_dispatch:
  # The inputs change without us.
  schedule:
    - cron: "41 4 * * 2"

permissions:
  contents: read

jobs:
  nixos:
    # Requires KVM with nested virtualization, and 16 GiB of memory.
    runs-on: ${{ vars.KVM_RUNNER || 'ubuntu-latest' }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Free the disk of a hosted runner
        if: runner.environment == 'github-hosted'
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet /usr/local/.ghcup
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          cache: npm
      # It also opens /dev/kvm to all users.
      - uses: cachix/install-nix-action@v31
      - uses: pulumi/actions@v7
        with:
          pulumi-version-file: templates/site/.pulumi.version
      - uses: azure/setup-helm@v5
        with:
          version: v4.3.3
      - run: >-
          nix shell nixpkgs#{qemu_kvm,kubectl,fluxcd,age,sops,restic,go}
          --command npm run test:nixos
