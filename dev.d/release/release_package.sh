#!/bin/bash
# Prints the path of the latest release's .deb. The first call makes it with that release's own scripts.
set -euo pipefail
cd "$(dirname "$0")/../.."

programs=$(dev.d/release/release.sh)
if [ ! -e "$programs/waggle.deb" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  git clone --quiet --shared --no-checkout . "$work"
  git -C "$work" checkout --quiet "${programs##*/}"
  "$work/dev" package --prebuilt "$programs" >&2
  cp "$work"/build/waggle_*.deb "$programs/waggle.deb"
fi
echo "$programs/waggle.deb"
