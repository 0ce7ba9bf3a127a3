name: toolchain
description: Makes GCC 16 and CMake 4.4 the defaults in a container of Debian, whose own are too old.
runs:
  using: composite
  steps:
    - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates
      shell: bash
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - run: .ci/install-toolchain
      shell: bash
