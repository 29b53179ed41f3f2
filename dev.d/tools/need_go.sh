#!/bin/bash
# Fails unless Go 1.27 or later is on PATH. Neither Debian 12 nor conda-forge has that version.
set -euo pipefail
if ! go version 2>/dev/null | grep -qE ' go1\.(2[7-9]|[3-9][0-9])'; then
  echo "go: this needs Go 1.27 or later on PATH or in /usr/local/go" >&2
  exit 1
fi
