# pulumi-microvm: preview, revision 2. The command renew-workflows reads this line.
#
# Previews each pull request, and keeps one comment on it up to date.
#
# A preview evaluates the flake of the branch, and has access to the SSH key of the hosts. It
# therefore runs only for branches of this repository, and never on pull_request_target.
# The job is skipped until you set the variable PULUMI_BACKEND_URL of the repository.
name: preview

on:
  pull_request:

permissions:
  contents: read
  pull-requests: write

# One for each pull request: a group has room for one waiting run, and discards the others. A preview
# takes no lock. During an apply, its plan may be outdated: update the branch, which starts another.
concurrency:
  group: preview-${{ vars.SITE_STACK || 'prod' }}-${{ github.event.pull_request.number }}
  cancel-in-progress: false

env:
  STACK: ${{ vars.SITE_STACK || 'prod' }}
  # Where the state is: node_modules/pulumi-microvm/docs/ci-and-state.md.
  PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}

jobs:
  preview:
    if: >-
      github.event.pull_request.head.repo.full_name == github.repository
      && vars.PULUMI_BACKEND_URL != ''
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
      # A cancellation signals only the shell of the step, and npx would not pass that on.
      - run: exec node_modules/.bin/pulumi-microvm --stack "$STACK" preview --comment --out report
        env:
          GITHUB_TOKEN: ${{ github.token }}
          # Only for this step. A backend may need more secrets.
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          # Key to sign comments and to hash secrets. Create it with: openssl rand -hex 32
          PULUMI_MICROVM_PLAN_KEY: ${{ secrets.PULUMI_MICROVM_PLAN_KEY }}
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: preview
          path: report
