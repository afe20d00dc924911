name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        targets: [lint test-modules, test-system]
    # .ci/run installs Debian packages as root. The privileges are for the tests of disks and network links.
    container:
      image: python:3.15-bookworm
      options: --init --privileged --shm-size 2g
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # the upgrade tests run earlier releases from the history
          persist-credentials: false
      - name: Let git read the checkout, which belongs to another user
        run: git config --system --add safe.directory '*'
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: .ci/run ${{ matrix.targets }}
