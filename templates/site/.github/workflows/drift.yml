# pulumi-microvm: drift, revision 2. The command renew-workflows reads this line.
#
# Looks for drift at night. One issue says what drifted; it is closed when the drift is gone.
# The job is skipped until you set the variable PULUMI_BACKEND_URL of the repository.
name: drift

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read
  issues: write

# A preview takes no lock. In the group of `apply`, a waiting run would replace a waiting `apply`.
concurrency:
  group: drift-${{ vars.SITE_STACK || 'prod' }}
  cancel-in-progress: false

env:
  STACK: ${{ vars.SITE_STACK || 'prod' }}
  # Where the state is: node_modules/pulumi-microvm/docs/ci-and-state.md.
  PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}

jobs:
  drift:
    if: vars.PULUMI_BACKEND_URL != ''
    runs-on: ${{ vars.SITE_RUNNER || 'ubuntu-latest' }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # With `gitops` in the site, the branch is compared with that in the cluster.
          fetch-depth: 0
          # The GitOps tree may use submodules. Private ones also need `token` or `ssh-key`.
          submodules: recursive
      - uses: actions/setup-node@v6
        with:
          node-version: 22
      - uses: cachix/install-nix-action@v31
      - uses: pulumi/actions@v7
        with:
          pulumi-version-file: .pulumi.version
      # These two steps are only for `gitops` in the site. flake.lock pins kubectl and sops.
      - uses: azure/setup-helm@v5
        with:
          version: v4.2.4
      - run: nix profile install --inputs-from . nixpkgs#kubectl nixpkgs#sops nixpkgs#restic
      # Evaluations of earlier runs. `apply` does not use them.
      - uses: actions/cache@v5
        with:
          path: ~/.cache/pulumi-microvm/evaluations
          key: evaluations-${{ github.run_id }}
          restore-keys: evaluations-
      - run: npm ci
      # Exit code 5: there is drift, and the issue says so. The trap passes a cancellation on.
      - run: |
          trap 'kill $!; wait; exit 1' INT TERM
          node_modules/.bin/pulumi-microvm --stack "$STACK" drift --issue &
          wait $! || [ $? -eq 5 ]
        env:
          GITHUB_TOKEN: ${{ github.token }}
          # Only for this step. A backend may need more secrets.
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          # Key to sign comments and to hash secrets. Create it with: openssl rand -hex 32
          PULUMI_MICROVM_PLAN_KEY: ${{ secrets.PULUMI_MICROVM_PLAN_KEY }}
