# Everything that `npm test` and `npm run test:lab` leave out: more scenarios and kill points, and
# long sequences of the models. Each job first builds the lab's programs that have no release.
name: soak

on:
  schedule:
    - cron: "41 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    steps:
      - uses: actions/checkout@v5
        with:
          # The scenario guides/upgrade compiles the last release.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          cache: npm
      - run: sudo env "PATH=$PATH" npm run test:soak -- --shard=${{ matrix.shard }}/6
