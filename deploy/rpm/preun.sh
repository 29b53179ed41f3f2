#!/bin/sh
# $1 is 0 at a removal. Clients then go back to their registries.

if [ "$1" = 0 ]; then
  for client in containerd docker registries overlaybd; do waggle "$client" revert >/dev/null || true; done
  if [ -d /run/systemd/system ]; then systemctl stop waggled.socket waggled.service || true; fi
  systemctl disable --quiet waggled.socket waggled.service || true
fi
