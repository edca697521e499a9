# pulumi-microvm: apply, revision 2. The command renew-workflows reads this line.
#
# Applies what was merged, if the plan is still the one that was reviewed on the pull request.
#
# Give the environment of the stack's name reviewers, and allow only this branch in it.
# The job is skipped until you set the variable PULUMI_BACKEND_URL of the repository.
name: apply

on:
  push:
    branches: [main]

permissions:
  contents: read
  issues: read
  pull-requests: read

# A run that is cancelled in the middle leaves a part of its plan, which needs a new review.
concurrency:
  group: ${{ vars.SITE_STACK || 'prod' }}
  cancel-in-progress: false

env:
  STACK: ${{ vars.SITE_STACK || 'prod' }}
  # Where the state is: node_modules/pulumi-microvm/docs/ci-and-state.md.
  PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}

jobs:
  apply:
    if: vars.PULUMI_BACKEND_URL != ''
    runs-on: ${{ vars.SITE_RUNNER || 'ubuntu-latest' }}
    environment: ${{ vars.SITE_STACK || 'prod' }}
    timeout-minutes: 360
    steps:
      # An empty cache: on a permanent runner, a pull request could have left evaluations.
      - run: echo "XDG_CACHE_HOME=$(mktemp -d -p "$RUNNER_TEMP")" >>"$GITHUB_ENV"
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # With `gitops` in the site, the branch is pushed to the cluster.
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
      - run: npm ci
      # A cancellation signals only the shell of the step, and npx would not pass that on.
      - run: exec node_modules/.bin/pulumi-microvm --stack "$STACK" apply --recover-lock
        env:
          GITHUB_TOKEN: ${{ github.token }}
          # Only for this step. A backend may need more secrets.
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          # Key to sign comments and to hash secrets. Create it with: openssl rand -hex 32
          PULUMI_MICROVM_PLAN_KEY: ${{ secrets.PULUMI_MICROVM_PLAN_KEY }}
