# Destroys the stack: by hand only, and only if its name is typed. Volumes stay, unless the site says
# otherwise.
name: destroy

on:
  workflow_dispatch:
    inputs:
      stack:
        description: Type the name of the stack to destroy it
        required: true

permissions:
  contents: read

concurrency:
  group: prod
  cancel-in-progress: false

env:
  STACK: prod
  # Where the state is: node_modules/pulumi-microvm/docs/ci-and-state.md.
  PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}

jobs:
  destroy:
    if: inputs.stack == 'prod'
    runs-on: ubuntu-latest
    environment: prod
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 22
      - uses: cachix/install-nix-action@v31
      - uses: pulumi/actions@v7
        with:
          pulumi-version-file: .pulumi.version
      - run: npm ci
      # A cancellation signals only the shell of the step.
      - run: exec pulumi destroy --yes --non-interactive --stack "$STACK"
        env:
          # Only for this step. A backend may need more secrets.
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
