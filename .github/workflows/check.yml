name: check

on:
  push:
  pull_request:
  schedule:
    # Weekly, since an update of Debian can break the build without any commit.
    - cron: "17 4 * * 1"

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
      - run: ./check --fast
