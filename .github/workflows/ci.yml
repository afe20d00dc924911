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
    # .ci/run installs Debian packages as root. The privileges are for the tests of disks and network links.
    container:
      image: python:3.11-bookworm
      options: --init --privileged --shm-size 2g
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # the upgrade tests run earlier releases from the history
          persist-credentials: false
      - name: Let git read the checkout, which belongs to another user
        run: git config --system --add safe.directory '*'
      - run: .ci/run
