#!/bin/bash
# `machine_tree.sh SUITE...`: .deps/machine-SUITE, a Debian with systemd, ssh and containerd, and nothing to build with.
# Tests boot copies of it.
set -euo pipefail
cd "$(dirname "$0")/../.."
dev.d/build/setup.sh machine

for suite in "$@"; do
  tree=.deps/machine-$suite
  packages=systemd-sysv,dbus,openssh-server,python3,iproute2,udev,ca-certificates,xfsprogs,containerd,rpm
  # What the package of the latest release depends on.
  if [ "$suite" = bookworm ]; then
    packages+=,libboost-url1.81.0,libprometheus-cpp-core1.0,libpugixml1v5,libsodium23,libspdlog1.10,libyaml-cpp0.7
  fi
  if [ "$(cat "$tree.packages" 2>/dev/null)" = "$packages" ]; then continue; fi
  echo "machine_tree: making $tree"
  rm -rf "$tree" "$tree.packages"
  if ! mmdebstrap --variant=minbase --include="$packages" --aptopt='Acquire::Check-Valid-Until "false"' \
    --dpkgopt=force-unsafe-io --customize-hook='chroot "$1" systemctl disable containerd' \
    "$suite" "$tree" >"$tree.log" 2>&1; then
    tail -20 "$tree.log" >&2
    exit 1
  fi
  echo "$packages" >"$tree.packages"
done
