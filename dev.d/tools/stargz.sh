#!/bin/bash
# Builds .deps/stargz/stargz from tests/e2e/tools/stargz, a reader of eStargz layers. stargz-snapshotter's packages come
# from the Go module proxy, in the versions of go.mod. The first build takes a few minutes of CPU.
set -euo pipefail
cd "$(dirname "$0")/../.."
export PATH=$PATH:/usr/local/go/bin
dev.d/tools/need_go.sh
program=$PWD/.deps/stargz/stargz
cd tests/e2e/tools/stargz
CGO_ENABLED=0 go build -p 1 -buildvcs=false -o "$program" .
