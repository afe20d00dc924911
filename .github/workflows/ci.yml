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
        include:
          - { python: "3.11", command: .ci/run lint test-modules }
          - { python: "3.11", command: .ci/run test-system }
          - { python: "3.15", command: make test }
    # .ci/run installs Debian packages as root. The privileges are for the tests of disks and network links.
    container:
      image: python:${{ matrix.python }}-bookworm
      options: --init --privileged --shm-size 2g
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # the upgrade tests run earlier releases from the history
          persist-credentials: false
      - name: Let git read the checkout, which belongs to another user
        run: git config --system --add safe.directory '*'
      - run: ${{ matrix.command }}
