#!/bin/bash
# Fetches a Rust crate with cargo, and puts a folder of C sources from it into .deps/NAME, with the licence. Does nothing
# when they are there. Run in the repository's root.
#   crate.sh NAME VERSION SHA256 FOLDER LICENCE_FILE
set -euo pipefail
name=$1 version=$2 sha256=$3 folder=$4 licence=$5

if [ "$(cat ".deps/$name/crate.sha256" 2>/dev/null)" = "$sha256" ]; then exit; fi
if ! command -v cargo >/dev/null; then
  echo "$name: fetching the crate needs cargo on PATH (Debian 12: the package cargo-web)" >&2
  exit 1
fi
mkdir -p .deps
work=$(mktemp -d "$PWD/.deps/$name-XXXXXX")
trap 'rm -rf "$work"' EXIT
cat >"$work/Cargo.toml" <<TEXT
[package]
name = "fetch"
version = "0.0.0"
[lib]
path = "lib.rs"
[dependencies]
$name = "=$version"
[workspace]
TEXT
(cd "$work" && timeout 120 cargo vendor --quiet --respect-source-config >/dev/null)
# cargo has checked the archive against this line.
if ! grep -qx "checksum = \"$sha256\"" "$work/Cargo.lock"; then
  echo "$name: the crate $name $version does not have the SHA-256 $sha256" >&2
  exit 1
fi
crate=$work/vendor/$name
cp "$crate/$licence" "$crate/$folder/LICENSE"
echo "$sha256" >"$crate/$folder/crate.sha256"
rm -rf ".deps/$name"
mv "$crate/$folder" ".deps/$name"
