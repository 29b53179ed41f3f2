#!/bin/bash
# Puts the C sources of libaegis into .deps/aegis, once. Few distributions have the library, but its author ships it
# inside his Rust crate, which cargo fetches. A build that is already configured needs `meson setup --reconfigure`.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=0.9.22 sha256=1d92f5fc1add24bcc452c34386fa93af450dbdce30e6fb1260b69cce6fc07502

exec dev.d/build/crate.sh aegis $version $sha256 src/c/libaegis/src LICENSE
