#!/bin/bash
# Brings a Debian 12 machine to where waggle builds: missing packages, msgpack-cxx and, with cargo, libaegis.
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
  as_root apt-get update -qq
  as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $missing \
    >.deps/apt.log 2>&1 || { tail -20 .deps/apt.log >&2; exit 1; }
}

mkdir -p .deps
install_packages
if [ ! -e /usr/include/msgpack.hpp ] && [ ! -e /usr/local/include/msgpack.hpp ]; then
  as_root apt-get update -qq
  as_root dev.d/msgpack.sh
fi
# AEGIS is optional, so it is tried once.
if [ ! -e .deps/aegis ] && [ ! -e .deps/aegis.log ] && ! dev.d/aegis.sh >.deps/aegis.log 2>&1; then
  say "building without AEGIS; .deps/aegis.log says why, and dev.d/aegis.sh tries again"
fi
