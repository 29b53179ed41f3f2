#!/bin/bash
# Builds .deps/csi/csi-sanity, the Kubernetes project's test program for CSI drivers, from its Go module.
set -euo pipefail
cd "$(dirname "$0")/../.."
export PATH=$PATH:/usr/local/go/bin
if [ -x .deps/csi/csi-sanity ]; then exit; fi
dev.d/tools/need_go.sh
GOBIN=$PWD/.deps/csi CGO_ENABLED=0 go install -p 1 github.com/kubernetes-csi/csi-test/v5/cmd/csi-sanity@v5.3.1
