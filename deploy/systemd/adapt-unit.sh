#!/bin/sh
# At each installation and upgrade, as root: turns PrivateUsers= off where user namespaces are forbidden, as by RHEL's STIG,
# because the unit would not start there. Turns it on again where they have been allowed since.
set -eu
umask 022

drop_in=/etc/systemd/system/waggled.service.d/10-no-user-namespaces.conf
limit=/proc/sys/user/max_user_namespaces

# What the next boot sets. The files apply in the order of their names, and of equal names only the first folder's.
configured_limit() {
  {
    for file in /etc/sysctl.d/*.conf /run/sysctl.d/*.conf /usr/local/lib/sysctl.d/*.conf /usr/lib/sysctl.d/*.conf; do
      echo "$file"
    done | LC_ALL=C sed -E 's,.*/(.*),\1/&,' | LC_ALL=C sort -s -u -t / -k 1,1 | cut -d / -f 2-
    echo /etc/sysctl.conf
  } | while read -r file; do
    sed -n -E 's,^\s*-?user[./]max_user_namespaces\s*=\s*([0-9]+).*,\1,p' "$file" 2>/dev/null || true
  done | tail -n 1
}

is_forbidden() {
  # A kernel may be built without them.
  if [ -d /proc/self/ns ] && [ ! -e /proc/self/ns/user ]; then return 0; fi
  [ "$(cat $limit 2>/dev/null)" = 0 ] || [ "$(configured_limit)" = 0 ]
}

if ! is_forbidden; then
  rm -f $drop_in
elif [ ! -e $drop_in ]; then
  mkdir -p "${drop_in%/*}"
  cat >$drop_in <<TEXT
# Written by waggle's adapt-unit, because this machine forbids user namespaces. Put your own settings into another file.
[Service]
PrivateUsers=no
TEXT
  echo "waggle: this machine forbids user namespaces, so $drop_in sets PrivateUsers=no"
fi
