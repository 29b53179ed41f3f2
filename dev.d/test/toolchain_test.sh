#!/bin/bash
# Builds waggle in build-toolchain with conda-forge's newest compiler, Meson and libraries, and runs the unit tests.
# Only msgpack-cxx comes from Debian, and BLAKE3 from its crate. AEGIS is left out, so that its fallback is tested too.
set -euo pipefail
cd "$(dirname "$0")/../.."
. dev.d/build/build.sh

python=$(command -v python3)
bin=$(dev.d/tools/conda.sh toolchain gcc gxx meson ninja pkg-config cmake 'libboost-devel>=1.89' 'fmt>=11' 'spdlog>=1.15' openssl \
  libsodium xxhash yaml-cpp prometheus-cpp cli11 nlohmann_json tomlplusplus pugixml zlib zstd doctest)
# conda-forge's msgpack-cxx would hold Boost at an older version.
if [ ! -e .deps/msgpack/usr/include/msgpack.hpp ]; then dev.d/build/msgpack.sh .deps/msgpack/usr; fi
with_cargo dev.d/build/blake3.sh
use_conda "$(dirname "$bin")"

# Unoptimised, it compiles in half the time.
configure build-toolchain "${unity_options[@]}" --buildtype=plain -Dwerror=false -Dtests=true -Daegis=disabled
grep -E '^(The Meson|Version:|C\+\+ compiler for the host|Run-time dependency.*YES)' build/setup-build-toolchain.log
compile build-toolchain -k 0 waggled waggle unit_tests deploy/waggle deploy/waggle.1
# The manual and the completions are made from --help, whose layout is CLI11's.
for file in waggle waggle.1; do grep -q 'containerd.*apply' "build-toolchain/deploy/$file"; done
exec "$python" dev.d/test/run_tests.py --build build-toolchain --no-e2e --without-program scenario --program-seconds 3600 \
  --jobs "$jobs" "$@"
