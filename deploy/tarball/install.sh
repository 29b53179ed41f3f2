#!/bin/sh
# Installs or upgrades waggle on a system without dpkg or rpm; as root. `uninstall.sh` takes it away again.
set -e
cd "$(dirname "$0")"
umask 022  # the user waggle must be able to run what is copied

if [ -x usr/bin/waggled ] && ! LD_LIBRARY_PATH=usr/lib/waggle usr/bin/waggled --version >/dev/null; then
  echo "install.sh: nothing was changed, because this waggled does not run here. It needs glibc 2.28 and a tarball for $(uname -m)." >&2
  exit 1
fi
obsolete=$(grep -svxFf usr/lib/waggle/files /usr/lib/waggle/files || true)
cp -R --remove-destination usr /
# shellcheck disable=SC2086  # one path a word
rm -f $obsolete
if [ ! -e /etc/waggle/waggle.yaml ]; then install -D -m 644 waggle.yaml /etc/waggle/waggle.yaml; fi
# The user alone is no sign of an upgrade: uninstall.sh keeps it with the data of local buckets.
if [ ! -e /usr/lib/waggle/uninstall.sh ] || ! getent passwd waggle >/dev/null; then
  /usr/lib/waggle/first-start
  systemctl enable --quiet waggled.socket waggled.service || true
fi
install -m 755 uninstall.sh /usr/lib/waggle/uninstall.sh
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  # A unit that the administrator has disabled stays so.
  if systemctl is-enabled --quiet waggled.socket; then systemctl start waggled.socket; fi
  if systemctl is-enabled --quiet waggled.service; then action=restart; else action=try-restart; fi
  systemctl $action waggled.service
fi
echo "waggled $(waggled --version) is installed; set cluster.join in /etc/waggle/waggle.yaml, restart waggled and run waggle doctor"
