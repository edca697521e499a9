# A tag vX.Y.Z releases both halves: the npm package, and the flake, which users refer to by the tag.
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  npm:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    environment: release
    permissions:
      contents: read
      # For the provenance, which npm signs for this workflow.
      id-token: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v6
        with:
          node-version: 24
      - name: The tag is the version of the package
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm ci
      - run: npm run build
      - name: Types, lint, unit tests
        run: |
          npm run verify
          npm run test:unit
      # npm compares it with the repository of the workflow.
      - run: npm pkg set "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      # The file only names the variable: npm reads the token from the environment.
      - name: The login for npm's default registry
        run: |
          registry=$(npm config get registry)
          echo "${registry#*:}:_authToken=\${NODE_AUTH_TOKEN}" >>~/.npmrc
      - run: npm publish --provenance --access public
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
