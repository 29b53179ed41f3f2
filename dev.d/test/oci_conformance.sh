#!/bin/bash
# The official conformance suite of the OCI distribution spec, reading through waggled. It and a registry that has all
# of the spec (olareg) come from the Go module proxy: .deps/oci/bin, about a minute of CPU once.
set -euo pipefail
cd "$(dirname "$0")/../.."
export PATH=$PATH:/usr/local/go/bin
suite=v0.0.0-20260831232431-97274622c111 olareg=v0.2.2
bin=$PWD/.deps/oci/$suite-$olareg
if [ ! -x "$bin/conformance" ] || [ ! -x "$bin/olareg" ]; then
  dev.d/tools/need_go.sh
  CGO_ENABLED=0 GOBIN=$bin go install "github.com/opencontainers/distribution-spec/conformance@$suite"
  CGO_ENABLED=0 GOBIN=$bin go install "github.com/olareg/olareg/cmd/olareg@$olareg"
fi
exec python3 tests/e2e/oci_suite.py "$bin/conformance" "$bin/olareg"
