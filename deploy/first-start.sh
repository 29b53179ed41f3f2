#!/bin/sh
# Once per machine, as root: the user that waggled runs as, a first configuration, and a cluster key where that wants
# one. To join a cluster, put that cluster's key there.
set -e

here=$(dirname "$0")
PATH=$here/../../bin:$PATH
systemd-sysusers waggle.conf
"$here/adapt-unit" || true
if [ -e "$here/waggle.yaml" ] && [ ! -e /etc/waggle/waggle.yaml ]; then
  install -D -m 644 "$here/waggle.yaml" /etc/waggle/waggle.yaml
fi
key=$(waggled --check 2>&1 | sed -n 's/.*(make one with: waggle keygen \(.*\))$/\1/p')
if [ -z "$key" ]; then exit; fi
mkdir -p "$(dirname "$key")"
waggle keygen "$key" >/dev/null
chown root:waggle "$key"
chmod 640 "$key"
echo "$key" >/etc/waggle/made-at-install
