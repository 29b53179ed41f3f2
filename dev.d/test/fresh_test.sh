#!/bin/bash
# Runs verbs of ./dev on a clone of HEAD, in a minimal Debian that has only git and micromamba. Needs root.
#   fresh_test.sh SUITE root|user VERB...    the user has no sudo
# With WAGGLE_FRESH_ROOT=DIRECTORY, it works there and keeps it. A second run then compiles only what has changed.
set -euo pipefail
cd "$(dirname "$0")/../.."

suite=$1 account=$2 root=${WAGGLE_FRESH_ROOT:-}
dev.d/build/setup.sh machine
if [ -z "$root" ]; then
  root=$(mktemp -d)
  trap 'rm -rf --one-file-system "$root"' EXIT
fi
if [ ! -e "$root/etc/passwd" ]; then
  mmdebstrap --quiet --variant=minbase --include=git,ca-certificates --aptopt='Acquire::Check-Valid-Until "false"' \
    --dpkgopt=force-unsafe-io "$suite" "$root"
  chmod 755 "$root"
  echo '127.0.0.1 localhost' >"$root/etc/hosts"
  # The way to the package mirrors may need this machine's CAs.
  cp /etc/ssl/certs/ca-certificates.crt "$root/usr/local/share/ca-certificates/host.crt"
  chroot "$root" update-ca-certificates >/dev/null 2>&1
  if [ "$account" = user ]; then chroot "$root" useradd --create-home user; fi
  install "$(command -v micromamba)" "$root/usr/local/bin/"
fi
rm -rf "$root/srv/waggle.git"
git clone --quiet --bare --depth 1 "file://$PWD" "$root/srv/waggle.git"
chroot "$root" chown -R "$account:" /srv/waggle.git

cat >"$root/srv/run.sh" <<TEXT
export WAGGLE_JOBS=${WAGGLE_JOBS:-}
cd
test -e waggle || git clone --quiet file:///srv/waggle.git waggle
cd waggle
git fetch --quiet --depth 1 origin HEAD
git reset --quiet --hard FETCH_HEAD
for verb in ${*:3}; do ./dev \$verb; done
TEXT
# pivot_root, because a process in a chroot may not create user namespaces.
# shellcheck disable=SC2016 # the inner shell expands it
unshare --mount --pid --fork --kill-child sh -ec '
  mount --bind "$0" "$0"
  cd "$0"
  mount -t proc proc proc
  mount --rbind /dev dev
  mount --rbind /sys sys
  pivot_root . mnt
  umount --lazy /mnt
  setpriv --reuid="$1" --regid="$1" --init-groups --reset-env sh -e /srv/run.sh || exit' "$root" "$account"
