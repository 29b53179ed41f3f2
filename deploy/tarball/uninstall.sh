#!/bin/sh
# Takes away what install.sh brought, and waggle's cache, configuration, keys and user; as root.
set -e

waggle containerd revert >/dev/null || true
waggle registries revert >/dev/null || true
waggle overlaybd revert >/dev/null || true
if [ -d /run/systemd/system ]; then systemctl disable --quiet --now waggled.socket waggled.service; fi
if [ -f /etc/waggle/made-at-install ]; then rm -f "$(cat /etc/waggle/made-at-install)"; fi
rm -rf /etc/waggle /run/waggle
rm -rf /var/lib/waggle 2>/dev/null || true
userdel waggle 2>/dev/null || true
files=$(cat /usr/lib/waggle/files; cat /usr/lib/waggle/links 2>/dev/null || true)
rm -rf $files /usr/lib/waggle
for file in $files; do rmdir -p "$(dirname "$file")" 2>/dev/null || true; done
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
