# Publishes a pushed tag on npm, with provenance. This workflow has never run; see CONTRIBUTING.md.
# npm trusts this file by its name, so renaming it revokes the right to publish.
name: Publish

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  pack:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - name: Compare the tag with the version
        run: |
          expected="v$(node --print 'require("./package.json").version')"
          if [ "$GITHUB_REF_NAME" != "$expected" ]; then
            echo "Expected the tag $expected for the version in package.json, found $GITHUB_REF_NAME" >&2
            exit 1
          fi
      # npm refuses provenance unless the package names the repository that built it.
      - name: Set the repository
        run: npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      # `npm pack` builds the package.
      - run: npm ci --ignore-scripts
      - run: npm pack
      - uses: actions/upload-artifact@v4
        with:
          name: tarball
          path: raftwork-*.tgz
          if-no-files-found: error

  # The gate runs as in ci.yml, which gives the reasons for these settings.
  gate:
    needs: pack
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: node:26-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run
      - run: npm run test:full -- test/system/packages/publish.alone.full.ts

  # Only this job may publish, so it runs no code of the repository or of its dependencies.
  publish:
    needs: [pack, gate]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      id-token: write
    steps:
      # Trusted publishing needs npm 11.5.1 or later, which comes with Node.js 26.
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/download-artifact@v5
        with:
          name: tarball
      - name: Publish
        run: npm publish "./raftwork-${GITHUB_REF_NAME#v}.tgz" --provenance --access public
