# shellcheck shell=bash
# Configures and compiles the build directories. Sourced by the verbs, in the repository's root.

. dev.d/build/toolchain.sh
use_toolchain

jobs=${WAGGLE_JOBS:-$(nproc)}
# A unity build parses and instantiates the headers once for many files, which more than halves a fresh build.
unity_options=(--unity=on --unity-size=128)

# ccache then reads the compiler's list of headers, and does not run the preprocessor a second time.
export CCACHE_DEPEND=1

usage_error() {
  echo "dev: $*; see ./dev help" >&2
  exit 2
}

# configure DIR OPTIONS...: runs once; afterwards ninja notices changed Meson files itself.
configure() {
  local dir=$1 log=build/setup-${1##*/}.log werror=false
  if [ -e "$dir/build.ninja" ]; then return; fi
  mkdir -p build
  # Warnings are errors with the compiler of CI. A newer one's new warning must not stop a user's build.
  if [ "$(toolchain)" = apt ] && [ "$(gcc_major)" = "$gcc_major_min" ]; then werror=true; fi
  if ! meson setup "$dir" -Dwerror=$werror "${@:2}" >"$log" 2>&1; then
    tail -40 "$log" >&2
    exit 1
  fi
}

# configure_for_edits DIR OPTIONS...: a unity build in which an edited file is compiled by itself.
configure_for_edits() {
  CXX="$(printf %q "$PWD/dev.d/build/split_unity.py") ${CXX:-$(command -v ccache || true) c++}" \
    configure "$1" "${unity_options[@]}" "${@:2}"
}

# compile DIR TARGETS...: prints only the progress and the compiler's errors.
compile() { python3 dev.d/build/run_ninja.py "$1" "$jobs" "${@:2}" || exit 1; }

set_up() {
  dev.d/build/setup.sh || exit 1
  use_toolchain
}

configure_main() {
  set_up
  # A plain `meson setup build` may have come first, and leaves the tests out.
  if [ -e build/build.ninja ] && [ ! -d build/tests ]; then meson setup --reconfigure build -Dtests=true >/dev/null; fi
  configure_for_edits build -Dtests=true
}

configure_quick() {
  set_up
  configure_for_edits build-quick -Dtests=true -Dquick=true
}

compile_with_notice() {
  if [ ! -e "$1/waggled" ]; then
    echo "build: the first one takes some minutes; build/compile-$1.log has the compiler's output" >&2
  fi
  compile "$@"
}

# build TARGETS...: fully optimised, in build/. For benchmarks and the soak.
build() {
  configure_main
  compile_with_notice build "$@"
}

# build_quick TARGETS...: with -Dquick=true, in build-quick/. For the demo and the tests.
build_quick() {
  configure_quick
  compile_with_notice build-quick "$@"
}

# use_release_toolchain ARCH: also sets cross_options, for Meson.
use_release_toolchain() {
  cross_options=()
  case $(machine_arch)-$1 in
    "$1-$1") ;;
    amd64-arm64)
      dev.d/build/cross.sh || exit 1
      cross_options=(--cross-file .deps/arm64/cross.ini)
      ;;
    *) usage_error "cannot build for '$1' on $(machine_arch); choose amd64 or arm64" ;;
  esac
  install_conda_toolchain || exit 1
  with_cargo dev.d/build/blake3.sh && with_cargo dev.d/build/aegis.sh || exit 1
  use_conda "$PWD/.deps/conda/build"
}

# build_release ARCH TARGETS...: the programs that are shipped, in build-release-ARCH/. Fully optimised, for glibc 2.28.
build_release() (
  use_release_toolchain "$1"
  configure "build-release-$1" "${unity_options[@]}" "${cross_options[@]}" -Dtests=true -Daegis=enabled -Dcsi=enabled
  compile_with_notice "build-release-$1" waggled waggle waggle-csi "${@:2}"
)

# write_checksums DIR: SHA256SUMS, of the packages and the image there.
write_checksums() (
  cd "$1" && shopt -s nullglob && sha256sum waggle*.{deb,rpm,tar.gz,tar} >SHA256SUMS
)

# configure_with_clang DIR OPTIONS...: a debug build with AddressSanitizer and UndefinedBehaviorSanitizer.
# Clang compiles it in half the time of GCC. Warnings are checked in the GCC build.
configure_with_clang() {
  dev.d/build/setup.sh build clang || exit 1
  CC=clang-22 CXX='ccache clang++-22' configure_for_edits "$@" --buildtype=debug -Db_sanitize=address,undefined \
    -Db_lundef=false -Dwerror=false
}

configure_bench() { configure build-bench "${unity_options[@]}" --buildtype=release -Dbench=true -Dtests=false; }

# Installs the pinned linters that Debian 12 lacks into .deps/venv.
install_python_tools() {
  local stamp=.deps/venv/requirements.stamp
  if cmp -s dev.d/lint/requirements.txt $stamp; then return; fi
  echo "setup: installing $(tr '\n' ' ' <dev.d/lint/requirements.txt)into .deps/venv"
  python3 -m venv .deps/venv
  .deps/venv/bin/pip install --quiet --disable-pip-version-check -r dev.d/lint/requirements.txt
  cp dev.d/lint/requirements.txt $stamp
}
