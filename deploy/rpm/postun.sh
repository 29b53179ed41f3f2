#!/bin/sh
# rpm has no purge, so a removal keeps all data.

if [ "$1" = 0 ]; then
  rm -f /etc/systemd/system/waggled.service.d/10-no-user-namespaces.conf
  rmdir /etc/systemd/system/waggled.service.d 2>/dev/null || true
  if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
  cat <<TEXT
waggle: kept /var/lib/waggle, the keys in /etc/waggle and the user waggle.
To delete them for good, with this node's copies of objects in local buckets:
  rm -rf /var/lib/waggle /etc/waggle; userdel waggle
TEXT
fi
