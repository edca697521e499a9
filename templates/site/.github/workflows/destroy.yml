# pulumi-microvm: destroy, revision 1. The command renew-workflows reads this line.
#
# Destroys the stack: by hand only, from main, and only if its name is typed. Volumes stay, unless
# the site says otherwise. If that would lose data with `protect`, nothing is changed.
# The job is skipped until you set the variable PULUMI_BACKEND_URL of the repository.
name: destroy

on:
  workflow_dispatch:
    inputs:
      stack:
        description: Type the name of the stack to destroy it
        required: true

permissions:
  contents: read

# A group has room for one waiting run. A run that is skipped must not take that place.
concurrency:
  group: >-
    ${{ inputs.stack == (vars.SITE_STACK || 'prod') && github.ref == 'refs/heads/main'
    && inputs.stack || 'skipped' }}
  cancel-in-progress: false

env:
  STACK: ${{ vars.SITE_STACK || 'prod' }}
  # Where the state is: node_modules/pulumi-microvm/docs/ci-and-state.md.
  PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}

jobs:
  destroy:
    if: >-
      inputs.stack == (vars.SITE_STACK || 'prod') && github.ref == 'refs/heads/main'
      && vars.PULUMI_BACKEND_URL != ''
    runs-on: ${{ vars.SITE_RUNNER || 'ubuntu-latest' }}
    environment: ${{ vars.SITE_STACK || 'prod' }}
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The newest commit, also in a repeated run: it may protect more.
          ref: main
          # The site file may name files in submodules. Private ones also need `token` or `ssh-key`.
          submodules: recursive
      - uses: actions/setup-node@v6
        with:
          node-version: 22
      - uses: cachix/install-nix-action@v31
      - uses: pulumi/actions@v7
        with:
          pulumi-version-file: .pulumi.version
      - run: npm ci
      # A cancellation signals only the shell of the step, and npx would not pass that on.
      - run: >-
          exec node_modules/.bin/pulumi-microvm --stack "$STACK"
          destroy --confirm "$STACK" --recover-lock
        env:
          # Only for this step. A backend may need more secrets.
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
