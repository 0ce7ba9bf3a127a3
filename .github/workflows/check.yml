name: check

on:
  push:
  pull_request:
  schedule:
    # Weekly: an update of Debian can break the build without any commit, and fresh seeds can find a bug.
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  fast:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
    container: debian:${{ matrix.debian }}
    steps:
      - name: Update Debian
        run: apt-get update && DEBIAN_FRONTEND=noninteractive apt-get -y dist-upgrade
      - uses: actions/checkout@v5
      - uses: ./.github/actions/toolchain
      - run: ./check --fast
      - run: ./check --only few-seeds

  lint:
    runs-on: ubuntu-latest
    # Other versions of the formatter and the linters have other rules.
    container: debian:12
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/toolchain
      - run: ./check --only format
      - run: ./check --only lint
        if: ${{ !cancelled() }}

  fresh-seeds:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    container: debian:12
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/toolchain
      - name: Build the simulator
        run: |
          packaging/need build
          cmake -B build
          cmake --build build -j"$(packaging/compilers)" --target totem-sim
      - run: .ci/fresh-seeds build/failed-seeds 5
        # Less than the job's six hours, so that the files are still kept.
        timeout-minutes: 300
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failed-seeds
          path: build/failed-seeds

  searches:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    container: debian:12
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/toolchain
      - run: ./check --only unit
      - run: ./check --only long-searches
      - run: ./check --only sanitizers
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failed-searches
          path: build/Testing/Temporary/LastTest*.log
