name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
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
  quick:
    name: Checks and quick suite
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: make setup PYTHON=python
      - run: make check
      - run: make test-quick

  # Pushes and pull requests run the gate. The nightly run and a manual one run all tests, in six
  # shards.
  tests:
    name: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 'Gate' || format('All tests ({0} of 6)', matrix.shard) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request') && '[1]' || '[1, 2, 3, 4, 5, 6]') }}
    # .ci/run installs Debian packages as root, and its tests create namespaces and containers.
    container:
      image: python:3.14-bookworm
      options: --init --privileged --shm-size 2g
    env:
      LANG: C.UTF-8
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # A new tag has no previous commit, and that of a forced push is not in the checkout.
      - run: .ci/run --since=${{ github.event.pull_request.base.sha || (!github.event.created && !github.event.forced && github.event.before) || '' }}
        if: github.event_name == 'push' || github.event_name == 'pull_request'
      - run: .ci/run --all --shard=${{ matrix.shard }}/6
        if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
