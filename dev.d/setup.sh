#!/bin/bash
# Brings a Debian 12 machine to where waggle builds: missing packages and the sources of three libraries.
# Idempotent: looks at what is there, and is done in under a second when nothing is missing.
#   setup.sh [LIST...]    names of package lists in dev.d/packages; default: build
set -euo pipefail
cd "$(dirname "$0")/.."

lists=()
for list in "${@:-build}"; do lists+=("dev.d/packages/$list.txt"); done

say() { printf 'setup: %s\n' "$*"; }

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; elif command -v sudo >/dev/null; then sudo "$@"; else
    echo "setup: needs root for: $*" >&2
    exit 1
  fi
}

missing_packages() {
  local wanted installed
  wanted=$(grep -hv '^#' "${lists[@]}" | sort)
  installed=$(dpkg-query -W -f='${db:Status-Abbrev}${Package}\n' $wanted 2>/dev/null |
    sed -n 's/^ii //p' | sort) || true
  comm -23 <(echo "$wanted") <(echo "$installed")
}

apt_updated=false
apt_update() {
  if ! $apt_updated; then as_root apt-get update -qq; fi
  apt_updated=true
}

# Packages start their services on install. A policy that forbids it stands there meanwhile, unless
# the machine has one of its own.
policy=/usr/sbin/policy-rc.d
our_policy=false
forbid_services() {
  if [ ! -e $policy ]; then
    printf '#!/bin/sh\nexit 101\n' | as_root tee $policy >/dev/null
    as_root chmod 755 $policy
    our_policy=true
  fi
}
allow_services() { if $our_policy; then as_root rm -f $policy; fi; }

install_packages() {
  local missing
  missing=$(missing_packages)
  if [ -z "$missing" ]; then return; fi
  say "installing" $missing
  trap allow_services EXIT
  forbid_services
  apt_update
  as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $missing \
    >.deps/apt.log 2>&1 || { tail -20 .deps/apt.log >&2; exit 1; }
}

# A Debian package whose files are used from beside the tree, not installed.
unpack() { # PACKAGE FOLDER [PART of the package's tree]
  local dir
  if [ -e "$2" ]; then return; fi
  say "unpacking $1 into $2"
  apt_update
  dir=$(mktemp -d .deps/unpack-XXXXXX)
  (cd "$dir" && apt-get -o APT::Sandbox::User=root download -qq "$1")
  dpkg-deb -x "$dir"/*.deb "$dir/tree"
  mv "$dir"/tree/${3:-} "$2"
  rm -rf "$dir"
}

# The same of a package for Rust, whose files lie beside the tree as Debian's do.
unpack_crate() { # NAME VERSION SHA256 FOLDER PART
  local dir
  if [ -e "$4" ]; then return; fi
  say "unpacking $1 $2 into $4"
  dir=$(mktemp -d .deps/unpack-XXXXXX)
  curl -fsSL --retry 3 --retry-connrefused -o "$dir/crate" "https://static.crates.io/crates/$1/$1-$2.crate"
  echo "$3  $dir/crate" | sha256sum --check --quiet
  tar -xzf "$dir/crate" -C "$dir"
  mv "$dir/$1-$2/$5" "$4"
  rm -rf "$dir"
}

mkdir -p .deps
install_packages
# Installed, msgpack-c's headers would pull in Boost 1.74 beside 1.81, and BLAKE3's C sources, which Debian 12 has
# in its package for Rust only, hundreds of packages of Rust.
unpack libmsgpack-cxx-dev .deps/msgpack
unpack librust-blake3-dev .deps/blake3 'usr/share/cargo/registry/blake3-*/c'
# The author of AEGIS has his C library in his package for Rust.
unpack_crate aegis 0.9.22 1d92f5fc1add24bcc452c34386fa93af450dbdce30e6fb1260b69cce6fc07502 \
  .deps/aegis src/c/libaegis/src
