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
  actions: read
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
      - uses: https://github.com/actions/checkout@v5
        with:
          persist-credentials: false
      - uses: https://github.com/actions/setup-node@v6
        with:
          node-version: 22
      - uses: https://github.com/cachix/install-nix-action@v31
      - uses: https://github.com/pulumi/actions@v7
        with:
          pulumi-version-file: .pulumi.version
      - run: npm ci
      # Gitea up to 1.25 ignores `concurrency`. Name all workflows that change this stack.
      - run: exec node_modules/.bin/pulumi-microvm queue apply.yml destroy.yml
        env:
          GITHUB_TOKEN: ${{ github.token }}
      # A cancellation signals only the shell of the step.
      - run: exec pulumi destroy --yes --non-interactive --stack "$STACK"
        env:
          # Only for this step. A backend may need more secrets.
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
