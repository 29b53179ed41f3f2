#!/bin/bash
# `machine_tree.sh PACKAGE`: .deps/machine, a Debian 12 with systemd, ssh and the libraries that PACKAGE depends on, and
# nothing to build with. Tests boot copies of it.
set -euo pipefail
cd "$(dirname "$0")/.."
dev.d/setup.sh machine

depends=$(dpkg-deb -f "$1" Depends)
if [ "$(cat .deps/machine.depends 2>/dev/null)" = "$depends" ]; then exit; fi
echo "machine_tree: making .deps/machine"
rm -rf .deps/machine .deps/machine.depends
if ! mmdebstrap --variant=minbase --include=systemd-sysv,dbus,openssh-server,python3,iproute2,udev,ca-certificates,xfsprogs \
  --aptopt='Acquire::Check-Valid-Until "false"' --dpkgopt=force-unsafe-io --skip=cleanup/apt \
  --customize-hook="chroot \"\$1\" apt-get satisfy -y --no-install-recommends '$depends'" \
  --customize-hook='chroot "$1" apt-get clean' \
  bookworm .deps/machine >.deps/machine.log 2>&1; then
  tail -20 .deps/machine.log >&2
  exit 1
fi
echo "$depends" >.deps/machine.depends
