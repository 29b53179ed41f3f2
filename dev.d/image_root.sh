#!/bin/bash
# The files of the container image for one architecture, as a tar archive, and their bill of materials beside it.
#   image_root.sh ARCH PROGRAMS OUT    PROGRAMS has that architecture's waggled, waggle and perhaps waggle-csi; writes OUT/root-ARCH.tar
# Debian's packages are fetched for ARCH and unpacked, not installed, so a machine can do it for another one.
set -euo pipefail
cd "$(dirname "$0")/.."
arch=$1 programs=$(realpath "$2") out=$3
mkdir -p "$out" .deps/image
out=$(realpath "$out") top=$PWD
# What `kubectl exec` and the chart's own steps use of busybox.
applets='sh cat chmod date df du echo env find grep head id ip kill ls mkdir mv nc nslookup nsenter ps rm rmdir sed sleep
  sort stat tail test touch uniq vi wc wget'
case $arch in
  amd64) strip=x86_64-linux-gnu-strip ;;
  arm64) strip=aarch64-linux-gnu-strip ;;
  *) echo "image: no image for $arch (amd64, arm64)" >&2; exit 2 ;;
esac
if ! command -v "$strip" >/dev/null; then
  echo "image: $strip is not installed: programs for $arch keep their symbols" >&2
  strip=true
fi
work=$(mktemp -d "$PWD/.deps/image/root-XXXXXX")
trap 'rm -rf "$work"' EXIT

# An apt of its own: what this machine has installed does not matter. It uses the machine's Debian 12 mirrors, or
# the one in WAGGLE_DEBIAN_MIRROR.
state=$PWD/.deps/image/apt-$arch
mkdir -p "$state"/{etc/preferences.d,etc/apt.conf.d,lists/partial,cache/archives/partial}
signed='[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]'
if [ -n "${WAGGLE_DEBIAN_MIRROR:-}" ]; then
  printf '%s\n' "$WAGGLE_DEBIAN_MIRROR"/{debian\ bookworm{,-updates},debian-security\ bookworm-security}
else
  apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE)' 'Created-By: Packages' 'Component: main'
fi | sed -En "s,^.* bookworm(-updates|-security)?$,deb $signed & main,p" | sort -u >"$state/sources.list"
if [ ! -s "$state/sources.list" ]; then
  echo "image: apt has no source for Debian 12 here; set WAGGLE_DEBIAN_MIRROR=http://HOST" >&2
  exit 1
fi
: >"$state/status"
apt=(apt-get -qq -o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o "Dir::State=$state"
  -o "Dir::State::lists=$state/lists" -o "Dir::State::status=$state/status" -o "Dir::Cache=$state/cache"
  -o "Dir::Etc::sourcelist=$state/sources.list" -o "Dir::Etc::sourceparts=-" -o Acquire::Languages=none
  -o APT::Sandbox::User=root)
"${apt[@]}" update
mkdir "$work/packages" "$work/root"
packages=$(grep -v '^#' deploy/image/packages.txt)
installed=(waggled waggle)
if [ -e "$programs/waggle-csi" ]; then
  packages+=" $(grep -v '^#' deploy/image/packages-csi.txt)"
  installed+=(waggle-csi)
fi
# shellcheck disable=SC2086 # one word each
(cd "$work/packages" && "${apt[@]}" download $packages)

# Scanners read Debian's own list of what is there, so it is kept, and so are the licences.
mkdir -p "$work/root/var/lib/dpkg"
for package in "$work"/packages/*.deb; do
  dpkg-deb -x "$package" "$work/root"
  { dpkg-deb -f "$package"; printf 'Status: install ok installed\n\n'; } >>"$work/root/var/lib/dpkg/status"
done

cd "$work/root"
find usr/share/doc -type f ! -name copyright -delete
rm -rf usr/share/{man,info,locale,lintian,bug,gcc,gdb,base-files} usr/lib/*/{gconv,audit} usr/sbin etc/update-motd.d \
  home media mnt opt srv boot var/{backups,cache,local,lock,log,mail,opt,spool,run}
rm -f usr/lib/*/lib{grpc++_,grpc_,grpcpp_}*
mkdir -p etc/ssl/certs usr/lib/ssl etc/waggle var/lib/waggle run/waggle tmp
cat usr/share/ca-certificates/mozilla/*.crt >etc/ssl/certs/ca-certificates.crt
rm -rf usr/share/ca-certificates
ln -sfn /etc/ssl/certs/ca-certificates.crt usr/lib/ssl/cert.pem
printf 'root:x:0:0:root:/root:/bin/sh\nwaggle:x:65532:65532:waggle:/var/lib/waggle:/bin/sh\n' >etc/passwd
printf 'root:x:0:\nwaggle:x:65532:\n' >etc/group
printf 'hosts: files dns\n' >etc/nsswitch.conf
for applet in $applets; do ln -s busybox "bin/$applet"; done
for program in "${installed[@]}"; do
  install -m 755 "$programs/$program" "usr/bin/$program"
  "$strip" "usr/bin/$program"
done

# Each library that a program or library names has to be there: found by reading, since ARCH may not run here.
missing=$(comm -23 \
  <(find . -type f \( -name '*.so*' -o -path './usr/bin/waggle*' -o -path './bin/busybox' \) -print0 |
    xargs -0 readelf -d 2>/dev/null | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' | sort -u) \
  <(find . \( -type f -o -type l \) -name '*.so*' -printf '%f\n' | sort -u))
if [ -n "$missing" ]; then
  echo "image: the image for $arch lacks" $missing "(deploy/image/packages.txt)" >&2
  exit 1
fi

version=$(sed -n "s/^ *version: .\([0-9.]*\).*/\1/p" "$top/meson.build" | head -1)
python3 "$top/dev.d/image_sbom.py" "$arch" "$version" . >"$out/sbom-$arch.spdx.json"
mkdir -p usr/share/waggle
cp "$out/sbom-$arch.spdx.json" usr/share/waggle/sbom.spdx.json

# The same input gives the same archive; only waggled's own directories belong to its user.
own=(./var/lib/waggle ./run/waggle)
tar_options=(--format=gnu --numeric-owner --sort=name "--mtime=@${SOURCE_DATE_EPOCH:-$(git -C "$top" log -1 --format=%ct)}")
chmod 1777 tmp
tar -c "${tar_options[@]}" --owner=0 --group=0 "${own[@]/#/--exclude=}" -f "$out/root-$arch.tar" .
tar -r "${tar_options[@]}" --owner=65532 --group=65532 -f "$out/root-$arch.tar" "${own[@]}"
