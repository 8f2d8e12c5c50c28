name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # The commands of the README.
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run check
      - run: npm start
      - run: npm test

  # A change gets the gate, and the parts that need more than the gate installs or has time for. The schedule runs every part.
  plan:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.plan.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
      - id: plan
        run: |
          case "$GITHUB_EVENT_NAME" in
            push | pull_request) parts="discovery packages image page" ;;
            *) parts="$(bash .ci/run --parts)" ;;
          esac
          echo "parts=$(jq -cn --arg parts "gate $parts" '[$parts | scan("[^[:space:]]+")]')" >> "$GITHUB_OUTPUT"

  # `.ci/run` installs Debian packages as root, so it runs in a container.
  run:
    name: ${{ matrix.part }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.plan.outputs.parts) }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: node:26-bookworm
      # Some tests create namespaces, and one builds an image.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests build the released commits.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # These parts install programs from conda-forge.
      - if: contains(fromJSON('["discovery", "traces", "packages"]'), matrix.part)
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: bash .ci/run ${{ matrix.part != 'gate' && format('--full {0}', matrix.part) || '' }}
