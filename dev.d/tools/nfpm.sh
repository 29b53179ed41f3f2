#!/bin/bash
# Prints the path of nfpm, which makes the .deb and the .rpm. The first call builds it from its Go module.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=v2.45.2
bin=$PWD/.deps/nfpm-$version

if [ ! -x "$bin/nfpm" ]; then
  # Most distributions' Go is too old for it.
  go=$(dev.d/tools/conda.sh go go-nocgo=1.26.3)/go
  GOBIN=$bin CGO_ENABLED=0 "$go" install "github.com/goreleaser/nfpm/v2/cmd/nfpm@$version" >&2
fi
echo "$bin/nfpm"
