#!/bin/bash
# Prints a directory with the optimised waggled and waggle of a release, for WAGGLE_RELEASE_BUILD. The first call builds
# them from git history into .deps/release/COMMIT, with the dependencies of `./dev setup` and with cargo; that takes minutes.
#   release.sh [COMMIT]    default: the latest release
#   release.sh --list      the commits of the releases, latest first
#   release.sh --versions  the same, each followed by its version
set -euo pipefail
cd "$(dirname "$0")/../.."

releases=(50db87dd 483fb037 b47d5917 f09dcbf5 8e7604b)
# The programs of 0.4.0 print 0.3.0, and those of 0.2.0 print 0.1.0.
declare -A versions=([50db87dd]=0.5.0 [483fb037]=0.4.0 [b47d5917]=0.3.0 [f09dcbf5]=0.2.0 [8e7604b]=0.1.0)
# The unity size with which each one is known to compile.
declare -A unity_sizes=([50db87dd]=128 [483fb037]=128 [b47d5917]=128 [f09dcbf5]=32 [8e7604b]=6)

commit=${1:-${releases[0]}}
if [ "$commit" = --list ]; then
  printf '%s\n' "${releases[@]}"
  exit
fi
if [ "$commit" = --versions ]; then
  for commit in "${releases[@]}"; do echo "$commit ${versions[$commit]}"; done
  exit
fi
if [ -z "${unity_sizes[$commit]:-}" ]; then
  echo "release: '$commit' is not a release; choose one of: ${releases[*]}" >&2
  exit 2
fi

programs=$PWD/.deps/release/$commit
if [ ! -x "$programs/waggled" ] || [ ! -x "$programs/waggle" ]; then
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "release: commit $commit is not in this clone; run git fetch --unshallow" >&2
    exit 1
  fi
  echo "release: building $commit; .deps/release/$commit/build.log shows the progress" >&2
  mkdir -p "$programs"
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  git archive "$commit" | tar -x -C "$work"
  # A release takes three libraries from its .deps.
  dev.d/build/aegis.sh >&2
  dev.d/build/blake3.sh >&2
  mkdir "$work/.deps"
  ln -s "$(realpath .deps/aegis)" "$work/.deps/aegis"
  ln -s "$(realpath .deps/blake3)" "$work/.deps/blake3"
  dev.d/build/msgpack.sh "$work/.deps/msgpack/usr" >&2
  if ! (cd "$work" &&
    meson setup build -Doptimization=2 -Ddebug=false --unity=on --unity-size="${unity_sizes[$commit]}" \
      -Dcontainerd_images=disabled -Dtests=false &&
    ninja -C build -j "${WAGGLE_JOBS:-$(nproc)}" waggled waggle) >"$programs/build.log" 2>&1; then
    tail -n 30 "$programs/build.log" >&2
    exit 1
  fi
  for name in waggle waggled; do
    cp "$work/build/$name" "$programs/$name.new"
    mv "$programs/$name.new" "$programs/$name"
  done
fi
echo "$programs"
