#!/bin/sh
# Takes away what install.sh brought, and waggle's cache, configuration, keys and user; as root.
# Where the node may hold objects of local buckets, data, keys and user stay, unless WAGGLE_DELETE_OBJECTS=1.
set -e

# Prints each data directory that may hold objects of local buckets: it has a journal, and its node was not drained.
# A node.data_dir outside /var/lib/waggle is known from the unit's drop-ins.
undrained() {
  {
    find /var/lib/waggle/ -name objects -prune || true
    sed -n 's/^ReadWritePaths=//p' /etc/systemd/system/waggled.service.d/*.conf | tr ' ' '\n' | sed 's,^-,,; s,/*$,/objects,'
  } 2>/dev/null | sort -u | while read -r objects; do
    if [ -e "$objects/journal" ] && [ ! -e "$objects/drained" ]; then echo "${objects%/objects}"; fi
  done
}

explain_kept() { # DIRECTORIES, one a line
  elsewhere=$(echo "$1" | sed -E '\,^/var/lib/waggle(/|$),d; s/^/ /' | tr -d '\n')
  cat <<TEXT
waggle: kept $(echo "$1" | paste -s -d ' '), the keys in /etc/waggle and the user waggle.
This node may hold the only copies of objects in local buckets, and it was not drained.
To hand them to other nodes, install waggle again, join the cluster and run "waggle drain --stay".
To delete them for good (WAGGLE_DELETE_OBJECTS=1 does so during a removal, for /var/lib/waggle):
  rm -rf /var/lib/waggle$elsewhere /etc/waggle; userdel waggle
TEXT
}

waggle containerd revert >/dev/null || true
waggle docker revert >/dev/null || true
waggle registries revert >/dev/null || true
waggle overlaybd revert >/dev/null || true
if [ -d /run/systemd/system ]; then systemctl disable --quiet --now waggled.socket waggled.service; fi
rm -f /etc/systemd/system/*.wants/waggled.socket /etc/systemd/system/*.wants/waggled.service
rm -f /etc/systemd/system/waggled.service.d/10-no-user-namespaces.conf
rmdir /etc/systemd/system/waggled.service.d /etc/systemd/system/waggled.service.wants 2>/dev/null || true
rm -rf /run/waggle
kept=$(undrained)
if [ -n "$kept" ] && [ "${WAGGLE_DELETE_OBJECTS:-}" != 1 ]; then
  explain_kept "$kept"
else
  if [ -f /etc/waggle/made-at-install ]; then rm -f "$(cat /etc/waggle/made-at-install)"; fi
  rm -rf /etc/waggle
  rm -rf /var/lib/waggle 2>/dev/null || true
  userdel waggle 2>/dev/null || true
fi
files=$(cat /usr/lib/waggle/files; cat /usr/lib/waggle/links 2>/dev/null || true)
# shellcheck disable=SC2086  # one path a word
rm -rf $files /usr/lib/waggle
for file in $files; do rmdir -p "$(dirname "$file")" 2>/dev/null || true; done
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
