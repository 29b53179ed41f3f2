#!/bin/sh
# Installs or upgrades waggle on a system without dpkg or rpm; as root. `uninstall.sh` takes it away again.
set -e
cd "$(dirname "$0")"
umask 022  # the user waggle must be able to run what is copied

cp -R --remove-destination usr /
if [ ! -e /etc/waggle/waggle.yaml ]; then install -D -m 644 waggle.yaml /etc/waggle/waggle.yaml; fi
# The user alone is no sign of an upgrade: uninstall.sh keeps it with the data of local buckets.
if [ ! -e /usr/lib/waggle/uninstall.sh ] || ! getent passwd waggle >/dev/null; then /usr/lib/waggle/first-start; fi
install -m 755 uninstall.sh /usr/lib/waggle/uninstall.sh
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  systemctl enable --quiet --now waggled.socket
  systemctl enable --quiet waggled.service
  systemctl restart waggled.service
fi
echo "waggled $(waggled --version) is installed; set cluster.join in /etc/waggle/waggle.yaml, restart waggled and run waggle doctor"
