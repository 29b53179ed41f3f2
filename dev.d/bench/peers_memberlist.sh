#!/bin/bash
# A hundred real memberlist nodes in one process (bench/peers/memberlist); arguments go to it.
# The module comes from the Go module proxy.
set -euo pipefail
cd "$(dirname "$0")/../.."
export PATH=$PATH:/usr/local/go/bin
dev.d/tools/need_go.sh
program=$PWD/build-bench/peers/memberlist
mkdir -p "$(dirname "$program")"
(cd bench/peers/memberlist && CGO_ENABLED=0 go build -o "$program" .)
exec "$program" "$@"
