#!/bin/bash
# Builds and installs a fresh clone of HEAD with plain Meson, as the user nobody and without a network. Then runs
# a pull between two of those nodes. With WAGGLE_AEGIS_BUILD, it also
# runs them in one cluster with the programs of that directory. Needs root.
#   install_test.sh [DIRECTORY]    work there and keep it; a second run compiles only what has changed
set -euo pipefail
cd "$(dirname "$0")/../.."
. dev.d/build/build.sh

dev.d/build/setup.sh
work=${1:-$(mktemp -d)}
if [ $# = 0 ]; then trap 'rm -rf "$work"' EXIT; fi
mkdir -p build "$work"
if [ -e "$work/waggle" ]; then
  git -c safe.directory="$work/waggle" -C "$work/waggle" fetch --quiet origin HEAD
  git -c safe.directory="$work/waggle" -C "$work/waggle" reset --quiet --hard FETCH_HEAD
else
  git clone --quiet "file://$PWD" "$work/waggle"
fi
chown -R nobody: "$work"

echo "install: building in $work; build/install.log shows the progress"
# shellcheck disable=SC2016 # the inner shell expands it
if ! (cd "$work/waggle" && unshare --net setpriv --reuid=nobody --regid=nogroup --clear-groups \
  env -i PATH=/usr/bin:/bin HOME="$work" sh -c \
  'meson setup build --prefix="$HOME/prefix" && meson compile -C build -j "$0" && meson install -C build' "$jobs") \
  >build/install.log 2>&1; then
  tail -40 build/install.log >&2
  exit 1
fi

export WAGGLE_BUILD=$work/prefix/bin
WAGGLE_PLAIN_MESON=1 python3 tests/e2e/run.py 'what plain Meson installed'
# A fresh clone has no AEGIS.
if [ -n "${WAGGLE_AEGIS_BUILD:-}" ]; then python3 tests/e2e/run.py 'ciphers: '; fi
