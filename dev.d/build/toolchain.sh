# shellcheck shell=bash
# Where compiler and libraries come from: `apt`, `conda` (.deps/conda/build), or `system` if there is neither.
# setup.sh chooses once and keeps its choice in .deps/toolchain; WAGGLE_TOOLCHAIN overrides it.
# Sourced in the repository's root.

toolchain() { echo "${WAGGLE_TOOLCHAIN:-$(cat .deps/toolchain 2>/dev/null)}"; }

gcc_major_min=16
gcc_major() { { g++ -dumpversion 2>/dev/null || echo 0; } | sed 's/\..*//'; }
has_recent_gcc() { [ "$(gcc_major)" -ge $gcc_major_min ]; }

# entries FILE...: the lines of package lists.
entries() { grep -hv '^#' "$@"; }

project_version() { sed -n "s/^  version: '\([^']*\)'.*/\1/p" meson.build; }

install_conda_toolchain() {
  local packages
  if LC_ALL=C grep -q '[^!-~]' <<<"$PWD"; then
    echo "setup: conda-forge's compiler does not work below '$PWD'; use a path of ASCII characters without spaces" >&2
    return 1
  fi
  mapfile -t packages < <(entries dev.d/conda/{libraries,native}.txt)
  if [ "$(uname -m)" = aarch64 ]; then packages=("${packages[@]/linux-64/linux-aarch64}"); fi
  dev.d/tools/conda.sh build "${packages[@]}" >/dev/null
}

# with_cargo SCRIPT: runs it again with conda-forge's cargo if the machine has none, or one that is too old.
with_cargo() {
  local bin
  if "$1" 2>/dev/null; then return; fi
  bin=$(dev.d/tools/conda.sh rust rust) && PATH=$bin:$PATH "$1"
}

# use_conda PREFIX: builds then find nothing of the system, or of an environment that the user has activated.
use_conda() {
  export WAGGLE_TOOLCHAIN=conda PATH=$1/bin:$PATH CC='ccache gcc' CXX='ccache g++' BOOST_ROOT=$1 CMAKE_PREFIX_PATH=$1
  export PKG_CONFIG_LIBDIR=$1/lib/pkgconfig:$1/share/pkgconfig
  unset CFLAGS CXXFLAGS CPPFLAGS LDFLAGS CPATH CPLUS_INCLUDE_PATH LIBRARY_PATH LD_LIBRARY_PATH PKG_CONFIG_PATH \
    PYTHONHOME PYTHONPATH
}

use_toolchain() { if [ "$(toolchain)" = conda ]; then use_conda "$PWD/.deps/conda/build"; fi; }

# This machine's architecture, as Debian and OCI name it.
machine_arch() { uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/'; }
