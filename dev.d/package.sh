#!/bin/bash
# `package.sh [--prebuilt DIR]`: build/waggle_VERSION_ARCH.deb, and build/waggle-VERSION-linux-ARCH.tar.gz with the
# libraries it needs, for other systems with glibc 2.34 or later.
# Made in a copy of the tree below build/package.
#   --prebuilt DIR   package the programs of DIR; otherwise they are compiled with Debian's flags
set -euo pipefail
cd "$(dirname "$0")/.."

prebuilt=
if [ "${1:-}" = --prebuilt ] && [ $# = 2 ]; then
  prebuilt=$(realpath "$2")
elif [ $# != 0 ]; then
  echo "usage: package.sh [--prebuilt DIR]" >&2
  exit 2
fi
version=$(sed -n "s/^  version: '\([^']*\)'.*/\1/p" meson.build)
work=build/package
rm -rf $work build/waggle_*.deb build/waggle-*.tar.gz
mkdir -p $work

make_deb() {
  local tree=$work/waggle-$version log=build/package.log date
  date=$(git log -1 --format=%cD 2>/dev/null || date -R)
  mkdir "$tree"
  git ls-files -z --cached --others --exclude-standard | xargs -0 cp --parents -t "$tree"
  mv "$tree/deploy/debian" "$tree/debian"
  cat >"$tree/debian/changelog" <<TEXT
waggle ($version) unstable; urgency=medium

  * See /usr/share/doc/waggle/CHANGELOG.md.

 -- $(sed -n 's/^Maintainer: //p' deploy/debian/control)  $date
TEXT
  # debhelper gives the build a home of its own; the compiler's cache stays where it is.
  if ! (cd "$tree" && WAGGLE_PREBUILT=$prebuilt WAGGLE_AEGIS=$(realpath -m ../../../.deps/aegis) \
    CCACHE_DIR=$(ccache --get-config cache_dir) \
    dpkg-buildpackage -us -uc -b -j"${WAGGLE_JOBS:-$(nproc)}") >$log 2>&1; then
    tail -60 $log >&2
    exit 1
  fi
  # Symbols for a debugger stay below build/package.
  mv $work/waggle_*.deb build/
}

# Debian 12's libstdc++ and libgcc_s need a newer glibc than RHEL 9 has, whose own libstdc++ is too old for GCC 12's
# programs. conda-forge builds both for old glibc.
add_cxx_runtime() { # DIRECTORY
  local bin
  if bin=$(dev.d/conda.sh runtime libstdcxx libgcc); then
    cp -L "${bin%/bin}"/lib/{libstdc++.so.6,libgcc_s.so.1} "$1"
    strip --strip-unneeded "$1"/{libstdc++.so.6,libgcc_s.so.1}
  else
    echo "package: the tarball has no C++ runtime, so it needs the system's from GCC 12: it will not run on RHEL 9" >&2
  fi
}

# The programs of the package beside every library of theirs but glibc's, which they find by $ORIGIN.
make_tarball() {
  local name=waggle-$version-linux-$(uname -m) tree library
  tree=$work/$name
  dpkg-deb -x build/waggle_*.deb $work/root
  mkdir "$tree"
  mv $work/root/usr "$tree"
  mv $work/root/lib/systemd "$tree/usr/lib/"
  mv "$tree/usr/share/zsh/vendor-completions" "$tree/usr/share/zsh/site-functions"
  cp $work/root/etc/waggle/waggle.yaml deploy/tarball/*.sh "$tree"
  ldd "$tree"/usr/bin/* | awk '$2 == "=>" { print $3 }' | sort -u | while read -r library; do
    case $(basename "$library") in
      libc.so.* | libm.so.* | libdl.so.* | libpthread.so.* | librt.so.* | libresolv.so.* | libstdc++.so.* | libgcc_s.so.*) ;;
      *) cp -L "$library" "$tree/usr/lib/waggle/" ;;
    esac
  done
  add_cxx_runtime "$tree/usr/lib/waggle"
  patchelf --set-rpath '$ORIGIN/../lib/waggle' "$tree"/usr/bin/*
  patchelf --set-rpath '$ORIGIN' "$tree"/usr/lib/waggle/*.so.*
  dev.d/check_glibc.sh 2.34 "$tree"
  (cd "$tree" && find usr -type f | sed 's,^,/,' | sort >files && mv files usr/lib/waggle/files)
  tar -C $work --sort=name --owner=root:0 --group=root:0 -czf "build/$name.tar.gz" "$name"
}

make_deb
make_tarball
ls build/waggle_*.deb build/waggle-*.tar.gz
