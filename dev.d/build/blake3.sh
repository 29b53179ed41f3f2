#!/bin/bash
# Puts the C sources of BLAKE3 into .deps/blake3, once. Its authors ship them inside their Rust crate, which cargo fetches.
# subprojects/blake3.wrap names the same version.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=1.8.2 sha256=3888aaa89e4b2a40fca9848e400f6a658a5a3978de7be858e209cafa8be9a4a0

exec dev.d/build/crate.sh blake3 $version $sha256 c LICENSE_A2
