# Types, lint, unit tests, the scripts in a sandbox, and the provider through gRPC. The lab requires
# a machine that keeps its caches: .ci/run.
name: tests

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          cache: npm
      - run: npm run verify
      - run: npm run build
      # As root, because Ubuntu restricts user namespaces: the tests that mount would be skipped.
      - run: sudo env "PATH=$PATH" npm run jest -- --selectProjects unit scripts grpc sdk
