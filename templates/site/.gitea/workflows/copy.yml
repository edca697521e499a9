# pulumi-microvm: copy, revision 2. The command renew-workflows reads this line.
#
# Gives a pull request with the label `cluster` its own cluster, tests it, and removes it. To switch
# this on, set the variable COPIES_STACK of the repository to the name of a site with `copies`.
#
# The branch is deployed with the SSH key of the hosts. This therefore runs only for branches of
# this repository, and never on pull_request_target.
name: copy

on:
  pull_request:
    types: [opened, reopened, synchronize, labeled]

permissions:
  actions: read
  contents: read
  pull-requests: write

# The runs of a pull request share one copy. A group has room for one waiting run, and the skipped
# run for another label must not take that place.
concurrency:
  group: >-
    copy-${{ github.event.pull_request.number }}-${{
    !github.event.changes || contains(github.event.changes.added_labels.*.name, 'cluster') }}
  cancel-in-progress: false

env:
  STACK: ${{ vars.COPIES_STACK }}
  # Where the state is: node_modules/pulumi-microvm/docs/ci-and-state.md.
  PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}
  # One for each pull request, so that its cancelled runs cannot use up the copies.
  HOLDER: ci-pr-${{ github.event.pull_request.number }}

jobs:
  copy:
    if: >-
      github.event.pull_request.head.repo.full_name == github.repository
      && github.event.pull_request.state == 'open'
      && contains(github.event.pull_request.labels.*.name, 'cluster')
      && (!github.event.changes || contains(github.event.changes.added_labels.*.name, 'cluster'))
      && vars.COPIES_STACK != ''
    runs-on: ${{ vars.SITE_RUNNER || 'ubuntu-latest' }}
    # Keep it above the limits of the steps together, and below `copies.lifetime` of the site.
    timeout-minutes: 180
    steps:
      - uses: https://github.com/actions/checkout@v5
        with:
          persist-credentials: false
          # The head of the branch, not the merge that the forge makes.
          ref: ${{ github.event.pull_request.head.sha }}
          # With `gitops` in the site, this commit is pushed to the cluster.
          fetch-depth: 0
          # The GitOps tree may use submodules. Private ones also need `token` or `ssh-key`.
          submodules: recursive
      - uses: https://github.com/actions/setup-node@v6
        with:
          node-version: 22
      - uses: https://github.com/cachix/install-nix-action@v31
      - uses: https://github.com/pulumi/actions@v7
        with:
          pulumi-version-file: .pulumi.version
      # For `gitops` in the site, and for the tests. flake.lock pins kubectl and sops.
      - uses: https://github.com/azure/setup-helm@v5
        with:
          version: v4.2.4
      - run: nix profile install --inputs-from . nixpkgs#kubectl nixpkgs#sops nixpkgs#restic
      # Evaluations of earlier runs. `apply` does not use them.
      - uses: https://github.com/actions/cache@v5
        with:
          path: ~/.cache/pulumi-microvm/evaluations
          key: evaluations-${{ github.run_id }}
          restore-keys: evaluations-
      - id: install
        run: npm ci
      # Gitea up to 1.25 ignores `concurrency`. Name the file of this workflow.
      - id: queue
        run: exec node_modules/.bin/pulumi-microvm queue --same-ref copy.yml
        env:
          GITHUB_TOKEN: ${{ github.token }}
      # Removes what a cancelled run has left, so that the tests get a new cluster.
      - id: reset
        # A cancellation signals only the shell of the step, and npx would not pass that on.
        run: exec node_modules/.bin/pulumi-microvm --stack "$STACK" copy down "$HOLDER"
        timeout-minutes: 20
        env:
          # Only for this step. A backend may need more secrets.
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
      - id: up
        run: >-
          exec node_modules/.bin/pulumi-microvm --stack "$STACK"
          copy up "$HOLDER" --kubeconfig "$RUNNER_TEMP/kube"
        timeout-minutes: 90
        env:
          # Only for this step. A backend may need more secrets.
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
      # To test the image of this pull request without a registry:
      # - run: docker build -t app:test . && docker save app:test -o "$RUNNER_TEMP/app.tar"
      # - run: >-
      #     exec node_modules/.bin/pulumi-microvm --stack "$STACK"
      #     images load --holder "$HOLDER" "$RUNNER_TEMP/app.tar"
      #   env:
      #     PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
      - id: test
        # Replace this command with your tests. They get the kubeconfig, and no other secret.
        run: kubectl wait --for=condition=Ready nodes --all
        timeout-minutes: 45
        env:
          KUBECONFIG: ${{ runner.temp }}/kube
      # A cancelled job has no valid token, and the next run does not wait for its last steps.
      - id: down
        if: ${{ !cancelled() && steps.queue.outcome == 'success' }}
        run: exec node_modules/.bin/pulumi-microvm --stack "$STACK" copy down "$HOLDER"
        timeout-minutes: 20
        env:
          # Only for this step. A backend may need more secrets.
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
      - if: ${{ !cancelled() && steps.queue.outcome == 'success' }}
        run: >-
          exec node_modules/.bin/pulumi-microvm --stack "$STACK"
          copy comment "$UP" "$TEST" "$DOWN"
        env:
          GITHUB_TOKEN: ${{ github.token }}
          UP: ${{ steps.up.outcome }}
          TEST: ${{ steps.test.outcome }}
          DOWN: ${{ steps.down.outcome }}
