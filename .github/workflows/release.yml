# This workflow passes actionlint, but has never run on GitHub.
name: Release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: buildpack-deps:bookworm-scm
      # For network namespaces and mounts. Overlay mounts cannot lie on the container's own overlay, so /tmp is a volume.
      options: --privileged --init --volume /tmp
    env:
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: ./dev setup
      - run: ./dev package amd64
      - run: ./dev package arm64
      - run: ./dev image amd64 arm64
      - uses: actions/upload-artifact@v4
        with:
          name: waggle
          if-no-files-found: error
          path: |
            build/SHA256SUMS
            build/waggle*.deb
            build/waggle*.rpm
            build/waggle*.tar*
            build/image/sbom-*.json
