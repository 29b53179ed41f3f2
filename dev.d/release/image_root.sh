#!/bin/bash
# The files of the container image for one architecture, as a tar archive, and their bill of materials beside it.
#   image_root.sh ARCH PROGRAMS OUT    PROGRAMS has that architecture's waggled, waggle and perhaps waggle-csi; writes OUT/root-ARCH.tar
# Debian's packages are fetched for ARCH and unpacked, not installed, so a machine can do it for another one.
set -euo pipefail
cd "$(dirname "$0")/../.."
arch=$1 programs=$(realpath "$2") out=$3
mkdir -p "$out" .deps/image
out=$(realpath "$out") top=$PWD
# What `kubectl exec` and the chart's own steps use of busybox.
applets='sh cat chmod date df du echo env find grep head id ip kill ls mkdir mv nc nslookup nsenter ps rm rmdir sed sleep
  sort stat tail test timeout touch tr uniq vi wc wget'
. dev.d/build/build.sh
umask 022
use_release_toolchain "$arch"
version=$(project_version)
work=$(mktemp -d "$PWD/.deps/image/root-XXXXXX")
trap 'rm -rf "$work"' EXIT

mapfile -t packages < <(entries deploy/image/packages.txt)
dev.d/tools/debian_files.sh "$arch" "$work/root" "${packages[@]}"
installed=("$programs"/{waggled,waggle})
if [ -e "$programs/waggle-csi" ]; then installed+=("$programs/waggle-csi"); fi

cd "$work/root"
find usr/share/doc -type f ! -name copyright -delete
rm -rf usr/share/{man,info,locale,lintian,bug,gcc,gdb,base-files} usr/lib/*/{gconv,audit} usr/sbin etc/update-motd.d \
  home media mnt opt srv boot var/{backups,cache,local,lock,log,mail,opt,spool,run}
mkdir -p etc/ssl/certs usr/lib/ssl etc/waggle var/lib/waggle run/waggle tmp
cat usr/share/ca-certificates/mozilla/*.crt >etc/ssl/certs/ca-certificates.crt
rm -rf usr/share/ca-certificates
ln -sfn /etc/ssl/certs/ca-certificates.crt usr/lib/ssl/cert.pem
printf 'root:x:0:0:root:/root:/bin/sh\nwaggle:x:65532:65532:waggle:/var/lib/waggle:/bin/sh\n' >etc/passwd
printf 'root:x:0:\nwaggle:x:65532:\n' >etc/group
printf 'hosts: files dns\n' >etc/nsswitch.conf
for applet in $applets; do ln -s busybox "bin/$applet"; done
python3 "$top/dev.d/release/bundle" . "${installed[@]}" >../bundle.json
python3 "$top/dev.d/release/image_sbom.py" "$arch" "$version" . <../bundle.json >"$out/sbom-$arch.spdx.json"
mkdir -p usr/share/waggle
cp "$out/sbom-$arch.spdx.json" usr/share/waggle/sbom.spdx.json

# The same input gives the same archive; only waggled's own directories belong to its user.
own=(./var/lib/waggle ./run/waggle)
tar_options=(--format=gnu --numeric-owner --sort=name "--mtime=@${SOURCE_DATE_EPOCH:-$(git -C "$top" log -1 --format=%ct)}")
chmod 1777 tmp
tar -c "${tar_options[@]}" --owner=0 --group=0 "${own[@]/#/--exclude=}" -f "$out/root-$arch.tar" .
tar -r "${tar_options[@]}" --owner=65532 --group=65532 -f "$out/root-$arch.tar" "${own[@]}"
