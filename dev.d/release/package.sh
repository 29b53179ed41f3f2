#!/bin/bash
# Writes the .deb, the .rpm, the tarball and SHA256SUMS to OUT.
#   package.sh ARCH PROGRAMS OUT [GLIBC]    PROGRAMS has that architecture's waggled and waggle; they must run on GLIBC
set -euo pipefail
cd "$(dirname "$0")/../.."
. dev.d/build/build.sh
umask 022

arch=$1 programs=$(realpath "$2") out=$(realpath -m "$3") version=$(project_version) promised_glibc=${4:-} nfpm=$(dev.d/tools/nfpm.sh)
use_release_toolchain "$arch"
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
export SOURCE_DATE_EPOCH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root cpu=${arch/amd64/x86_64}
cpu=${cpu/arm64/aarch64}

install_files() {
  local documents=$root/usr/share/doc/waggle
  configure "$work/package" "${cross_options[@]}" --prefix=/usr -Dprebuilt="$programs"
  compile "$work/package" manual
  meson install --quiet --no-rebuild -C "$work/package" --destdir "$root" >/dev/null
  python3 dev.d/release/bundle "$root" "$programs"/{waggled,waggle} >"$work/bundle.json"
  xargs install -m 644 -t "$documents" <deploy/documents.txt
  cat >"$documents/changelog" <<TEXT
waggle ($version) unstable; urgency=medium

  * See CHANGELOG.md.gz.

 -- $(sed -n 's/^maintainer: //p' deploy/nfpm.yaml)  $(date -uR -d "@$SOURCE_DATE_EPOCH")
TEXT
  gzip -9n "$documents"/{*.md,changelog} "$root"/usr/share/man/*/*
}

make_packages() {
  local glibc format
  glibc=$(python3 -c 'import json, sys; print(json.load(sys.stdin)["glibc"])' <"$work/bundle.json")
  if [ "$glibc" != "${promised_glibc:-$glibc}" ]; then
    echo "package: a program or library needs glibc $glibc, but releases must run on $promised_glibc; check dev.d/conda/" >&2
    exit 1
  fi
  ln -s "$PWD/deploy" "$work/deploy"
  for format in deb rpm; do
    (cd "$work" && VERSION=$version ARCH=$arch GLIBC=$glibc \
      "$nfpm" package --config deploy/nfpm.yaml --packager $format --target "$out/" >/dev/null)
  done
  echo "package: for $arch with glibc $glibc or later"
}

make_tarball() {
  local name=waggle-$version-linux-$cpu
  mkdir "$work/$name"
  (cd "$root" && find usr -type f -printf '/%p\n') | sort >"$work/files"
  mv "$work/files" "$root/usr/lib/waggle/"
  mv "$root/usr" "$root/etc/waggle/waggle.yaml" "$work/$name"
  install -m 755 deploy/tarball/*.sh "$work/$name"
  tar -C "$work" --sort=name --owner=root:0 --group=root:0 --mtime="@$SOURCE_DATE_EPOCH" -czf "$out/$name.tar.gz" "$name"
}

install_files
mkdir -p "$out"
rm -f "$out"/waggle{_*_"$arch".deb,-*."$cpu".rpm,-*-linux-"$cpu".tar.gz}
make_packages
make_tarball
write_checksums "$out"
cat "$out/SHA256SUMS"
