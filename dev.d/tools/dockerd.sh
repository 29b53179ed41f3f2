#!/bin/bash
# A Docker daemon that reads hosts.toml: Debian 12 has 20.10 only. Leaves .deps/dockerd/bin/dockerd.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=v2.0.0-beta.21 # of the Go module, from Docker 29
if [ -x .deps/dockerd/bin/dockerd ]; then exit 0; fi
if ! command -v go >/dev/null; then
  echo "dockerd: needs Go 1.26 or newer on PATH" >&2
  exit 1
fi
CGO_ENABLED=0 GOBIN="$PWD/.deps/dockerd/bin" go install "github.com/moby/moby/v2/cmd/dockerd@$version"
