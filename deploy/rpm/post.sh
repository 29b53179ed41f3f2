#!/bin/sh
# $1 is 1 at an installation, and more at an upgrade.
set -e

if [ "$1" = 1 ]; then
  rm -f /usr/lib/waggle/files /usr/lib/waggle/uninstall.sh # left by a tarball that this package replaces
  /usr/lib/waggle/first-start
  systemctl enable --quiet waggled.socket waggled.service || true
fi
/usr/lib/waggle/adapt-unit || true
# The socket stays open during an upgrade: clients that connect meanwhile are served by the new daemon.
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if [ "$1" = 1 ]; then
    systemctl start waggled.socket || true
    systemctl restart waggled.service || true
  else
    systemctl try-restart waggled.service || true
  fi
fi
