# Types, lint, unit tests, the scripts in a sandbox, and the provider through gRPC. The scenarios of
# the lab require a separate machine: .ci/run.
name: tests

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  quick:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v6
        with:
          node-version: 22
          cache: npm
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends shellcheck
      # Requires root: the tests mount small and read-only file systems.
      - run: sudo env "PATH=$PATH" npm run test:quick
