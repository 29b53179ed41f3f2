#!/bin/bash
# Brings a machine to where waggle builds: with its GCC and apt's packages, or else with a conda-forge environment (toolchain.sh).
# Idempotent: looks at what is there, and is done in under a second when nothing is missing.
#   setup.sh [LIST...]    names of package lists in dev.d/packages; default: build. A line `A | B` means
#                         the first of them that the distribution has.
set -euo pipefail
cd "$(dirname "$0")/../.."

. dev.d/build/toolchain.sh

lists=()
for list in "${@:-build}"; do lists+=("dev.d/packages/$list.txt"); done

cat "${lists[@]}" >/dev/null

say() { printf 'setup: %s\n' "$*"; }

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; elif command -v sudo >/dev/null; then sudo "$@"; else
    echo "setup: needs root for: $*" >&2
    exit 1
  fi
}

# The lines of which no package is installed.
missing_entries() {
  dpkg-query -W -f='${db:Status-Abbrev}${Package}\n' | sed -n 's/^.i //p' |
    awk 'NR == FNR { installed[$1]; next } { for (i = 1; i <= NF; i++) if ($i in installed) next; print }' \
      - <(entries "${lists[@]}")
}

# Sets `missing` to their names in this distribution. Fails if it lacks one.
find_missing() {
  local wanted
  wanted=$(missing_entries) missing=
  if [ -z "$wanted" ]; then return; fi
  # One broken source fails the update, but the others may have everything.
  as_root apt-get update -qq || true
  missing=$(awk 'NR == FNR { known[$1]; next }
    { for (i = 1; i <= NF; i++) if ($i in known) { print $i; next }
      print "setup: apt has no package " $0 >"/dev/stderr"; status = 1 }
    END { exit status }' <(apt-cache pkgnames) - <<<"$wanted")
}

has_conda() { command -v micromamba mamba conda >/dev/null || [ -n "${MAMBA_EXE:-}${CONDA_EXE:-}" ]; }

can_use_apt() {
  local lists=(dev.d/packages/build.txt)
  command -v apt-get >/dev/null && has_recent_gcc || return 1
  if [ -z "$(missing_entries)" ]; then return; fi
  # A password is asked for only if there is no other way.
  [ "$(id -u)" = 0 ] || sudo -n true 2>/dev/null || { ! has_conda && sudo true 2>/dev/null; } || return 1
  find_missing
}

choose_toolchain() {
  if can_use_apt; then
    echo apt >.deps/toolchain
  elif has_conda; then
    say "using conda-forge's compiler and libraries, in .deps/conda/build"
    install_conda_toolchain
    echo conda >.deps/toolchain
  else
    say "cannot install the compiler and libraries. That needs micromamba, mamba or conda on PATH," \
      "or GCC $gcc_major_min, root and a reachable apt mirror that has the packages of dev.d/packages/build.txt." >&2
    command -v meson >/dev/null || exit 1
    say "going on with what is installed; Meson names what is missing"
  fi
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
  find_missing
  if [ -z "$missing" ]; then return; fi
  say "installing" $missing
  trap allow_services EXIT
  forbid_services
  as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $missing \
    >.deps/apt.log 2>&1 || { tail -20 .deps/apt.log >&2; exit 1; }
}

# The package of Debian 12 cannot be installed beside Boost 1.81.
install_msgpack() {
  local prefix
  for prefix in /usr /usr/local .deps/msgpack/usr; do
    if [ -e $prefix/include/msgpack.hpp ]; then return; fi
  done
  dev.d/build/msgpack.sh 2>/dev/null || { as_root apt-get update -qq && dev.d/build/msgpack.sh; }
}

mkdir -p .deps
if [ -z "$(toolchain)" ]; then choose_toolchain; fi
case $(toolchain) in
  apt)
    install_packages
    install_msgpack
    ;;
  conda | system | '')
    if [ "$(toolchain)" = conda ]; then install_conda_toolchain; fi
    for list in "$@"; do
      lists=("dev.d/packages/$list.txt")
      if [ "$list" = build ]; then continue; fi
      if ! command -v apt-get >/dev/null || { [ "$(id -u)" != 0 ] && [ -n "$(missing_entries)" ]; }; then
        say "installing the packages of ${lists[0]} needs apt and root" >&2
        exit 1
      fi
      install_packages
    done
    ;;
  *)
    say "unknown toolchain '$(toolchain)'; set WAGGLE_TOOLCHAIN to apt, conda or system" >&2
    exit 2
    ;;
esac
wanted_python=$(cat .python-version)
if [ "$(toolchain)" != conda ] && command -v python3 >/dev/null &&
  ! python3 -c "import sys; sys.exit(sys.version_info < (${wanted_python/./, }))"; then
  say "the scripts need Python $wanted_python or later as python3; install it, or set WAGGLE_TOOLCHAIN=conda" >&2
  exit 1
fi
if [ "$(toolchain)" = conda ]; then
  # The environment has no package of BLAKE3's C library.
  with_cargo dev.d/build/blake3.sh || { say "cannot fetch the crate blake3, which the build needs" >&2; exit 1; }
  if [ -d .deps/conda/rust ]; then PATH=$PATH:$PWD/.deps/conda/rust/bin; fi
elif [ ! -e .deps/blake3 ] && [ ! -e .deps/blake3.log ]; then
  # Releases have the crate's version. Without it, Meson takes the distribution's.
  dev.d/build/blake3.sh >.deps/blake3.log 2>&1 || true
fi
# AEGIS is optional, so it is tried once.
if [ ! -e .deps/aegis ] && [ ! -e .deps/aegis.log ] && ! dev.d/build/aegis.sh >.deps/aegis.log 2>&1; then
  say "building without AEGIS; .deps/aegis.log says why, and dev.d/build/aegis.sh tries again"
fi
