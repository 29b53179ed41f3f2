#!/bin/bash
# Azurite, Microsoft's emulator of Azure Storage, and its Node.js in .deps/conda/azurite. Does nothing when it is there.
set -euo pipefail
cd "$(dirname "$0")/../.."
programs=$(dev.d/tools/conda.sh azurite 'nodejs=22.*')
if [ ! -e "$programs/../ready" ]; then
  PATH=$programs:$PATH npm install --silent --ignore-scripts --prefix "$programs/.." azurite@3
  touch "$programs/../ready"
fi
