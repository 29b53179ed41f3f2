#!/bin/bash
# Prints a directory with the waggled and waggle of the last release, for WAGGLE_RELEASE_BUILD. The first call builds
# them from git history into .deps/release, with the dependencies of `./dev setup` and with cargo; that takes minutes.
set -euo pipefail
cd "$(dirname "$0")/.."
commit=8e7604b programs=$PWD/.deps/release
if [ ! -x "$programs/waggled" ] || [ ! -x "$programs/waggle" ]; then
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "release: commit $commit is not in this clone; run git fetch --unshallow" >&2
    exit 1
  fi
  echo "release: building $commit; .deps/release/build.log shows the progress" >&2
  mkdir -p "$programs"
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  git archive "$commit" | tar -x -C "$work"
  # That commit takes three libraries from its .deps.
  dev.d/aegis.sh >&2
  mkdir "$work/.deps"
  ln -s "$(realpath .deps/aegis)" "$work/.deps/aegis"
  ln -s /usr/share/cargo/registry/blake3-1.*/c "$work/.deps/blake3"
  dev.d/msgpack.sh "$work/.deps/msgpack/usr" >&2
  if ! (cd "$work" &&
    meson setup build --unity=on --unity-size=6 -Dcontainerd_images=disabled -Dtests=false -Ddebug=false &&
    ninja -C build -j "$(nproc)" waggled waggle) >"$programs/build.log" 2>&1; then
    tail -n 30 "$programs/build.log" >&2
    exit 1
  fi
  for name in waggle waggled; do
    cp "$work/build/$name" "$programs/$name.new"
    mv "$programs/$name.new" "$programs/$name"
  done
fi
echo "$programs"
