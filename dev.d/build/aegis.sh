#!/bin/bash
# Puts the C sources of libaegis into .deps/aegis, once. Few distributions have the library, but its author ships it
# inside his Rust crate, which cargo fetches. A build that is already configured needs `meson setup --reconfigure`.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=0.9.22 sha256=1d92f5fc1add24bcc452c34386fa93af450dbdce30e6fb1260b69cce6fc07502

if [ -e .deps/aegis/LICENSE ]; then exit; fi
if ! command -v cargo >/dev/null; then
  echo "aegis: fetching libaegis needs cargo on PATH (Debian 12: the package cargo-web)" >&2
  exit 1
fi
mkdir -p .deps
work=$(mktemp -d "$PWD/.deps/aegis-XXXXXX")
trap 'rm -rf "$work"' EXIT
cat >"$work/Cargo.toml" <<TEXT
[package]
name = "fetch"
version = "0.0.0"
[lib]
path = "lib.rs"
[dependencies]
aegis = "=$version"
[workspace]
TEXT
(cd "$work" && timeout 120 cargo vendor --quiet --respect-source-config >/dev/null)
# cargo has checked the archive against this line.
if ! grep -qx "checksum = \"$sha256\"" "$work/Cargo.lock"; then
  echo "aegis: the crate aegis $version does not have the SHA-256 $sha256" >&2
  exit 1
fi
rm -rf .deps/aegis
mv "$work/vendor/aegis/src/c/libaegis/src" .deps/aegis
cp "$work/vendor/aegis/LICENSE" .deps/aegis/
