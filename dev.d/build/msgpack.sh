#!/bin/bash
# Unpacks the headers of Debian's libmsgpack-cxx-dev into PREFIX/include. Debian 12 cannot install that package beside
# Boost 1.81, because it depends on Boost 1.74; waggle uses the headers without Boost.
#   msgpack.sh [PREFIX]    default: /usr/local for root, otherwise .deps/msgpack/usr. Meson looks in both.
set -euo pipefail
cd "$(dirname "$0")/../.."
if [ "$(id -u)" = 0 ]; then prefix=${1:-/usr/local}; else prefix=${1:-.deps/msgpack/usr}; fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
(cd "$work" && apt-get -o APT::Sandbox::User=root download -qq libmsgpack-cxx-dev && dpkg-deb -x ./*.deb tree)
mkdir -p "$prefix/include"
cp -R "$work"/tree/usr/include/msgpack{,.hpp} "$prefix/include/"
echo "msgpack: headers unpacked into $prefix/include"
