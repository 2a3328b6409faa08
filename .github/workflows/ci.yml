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
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  part:
    name: ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 90 }}
    # Debian has all programs as packages. Tests need the privileges for network namespaces, and an
    # init process that collects the processes which they kill.
    container:
      image: python:3.14-bookworm
      options: --privileged --init --shm-size=1g
    strategy:
      fail-fast: false
      matrix:
        part: >-
          ${{ fromJSON(github.event_name == 'schedule'
            && '["nightly", "coverage", "versions"]'
            || '["lint docs short demo", "long"]') }}
    steps:
      - uses: actions/checkout@v5
      # The checkout belongs to another user than the container's root, so git would refuse it.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: .ci/run ${{ matrix.part }}
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: results of ${{ matrix.part }}
          path: test-results
          if-no-files-found: ignore

  # What users do on their laptops: a wheel, and the tests that run on all systems.
  system:
    name: ${{ matrix.system }}
    runs-on: ${{ matrix.system }}
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        system: [windows-latest, macos-latest]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: python -m pip install --constraint constraints.txt . pytest pytest-timeout hypothesis
      - run: pytest tests/cluster/system tests/systems
