# pulumi-microvm: sweep, revision 1. The command renew-workflows reads this line.
#
# Removes the copies whose lifetime has ended, such as that of a runner lost in the tests. To switch
# this on, set the variable COPIES_STACK of the repository to the name of a site with `copies`.
name: sweep

on:
  schedule:
    - cron: "43 */2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: sweep
  cancel-in-progress: false

env:
  STACK: ${{ vars.COPIES_STACK }}
  # Where the state is: node_modules/pulumi-microvm/docs/ci-and-state.md.
  PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}

jobs:
  sweep:
    if: vars.COPIES_STACK != ''
    runs-on: ${{ vars.SITE_RUNNER || 'ubuntu-latest' }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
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
      - run: exec node_modules/.bin/pulumi-microvm --stack "$STACK" copy sweep
        env:
          # Only for this step. A backend may need more secrets.
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
