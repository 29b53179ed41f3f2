#!/bin/sh
# Installs or upgrades waggle on a system without dpkg or rpm; as root. `uninstall.sh` takes it away again.
set -e
cd "$(dirname "$0")"
umask 022  # the user waggle must be able to run what is copied

refuse() {
  echo "install.sh: nothing was changed, because $*" >&2
  exit 1
}
[ "$(id -u)" = 0 ] || refuse "it must run as root."
# The tarball may have been unpacked under a strict umask, or on a noexec file system.
staged=$(mktemp -d /usr/lib/waggle-XXXXXX)
trap 'rm -rf "$staged"' EXIT
cp -R usr "$staged"
chmod -R go+rX "$staged/usr"
LD_LIBRARY_PATH=$staged/usr/lib/waggle "$staged/usr/bin/waggled" --version >/dev/null ||
  refuse "this waggled does not run here. It needs glibc 2.28 and a tarball for $(uname -m)."

obsolete=$(grep -svxFf usr/lib/waggle/files /usr/lib/waggle/files || true)
cp -R --remove-destination "$staged/usr" /
chmod 755 /usr/lib/waggle
# shellcheck disable=SC2086  # one path a word
rm -f $obsolete
if [ ! -e /etc/waggle/waggle.yaml ]; then install -D -m 644 waggle.yaml /etc/waggle/waggle.yaml; fi
# The user alone is no sign of an upgrade: uninstall.sh keeps it with the data of local buckets.
if [ ! -e /usr/lib/waggle/uninstall.sh ] || ! getent passwd waggle >/dev/null; then
  /usr/lib/waggle/first-start
  systemctl enable --quiet waggled.socket waggled.service || true
fi
/usr/lib/waggle/adapt-unit || true
install -m 755 uninstall.sh /usr/lib/waggle/uninstall.sh
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  # A unit that the administrator has disabled stays so. The socket cannot start while the service runs without it.
  if systemctl is-enabled --quiet waggled.socket; then systemctl start waggled.socket 2>/dev/null || true; fi
  if systemctl is-enabled --quiet waggled.service || systemctl is-active --quiet waggled.service; then
    systemctl restart waggled.service
  fi
fi
echo "waggled $(waggled --version) is installed; set cluster.join in /etc/waggle/waggle.yaml, restart waggled and run waggle doctor"
