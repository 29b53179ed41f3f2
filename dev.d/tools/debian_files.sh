#!/bin/bash
# Unpacks packages of Debian 12 into ROOT, without their dependencies or scripts, so ARCH need not be this machine's.
# ROOT also gets dpkg's records of them, which scanners and the file of licences use.
#   debian_files.sh ARCH ROOT PACKAGE...
set -euo pipefail
arch=$1 root=$(realpath -m "$2")
cd "$(dirname "$0")/../.."

# An apt of its own. It uses the machine's Debian mirrors, or the one in WAGGLE_DEBIAN_MIRROR.
state=$PWD/.deps/apt-$arch
mkdir -p "$state"/{lists/partial,cache/archives/partial} "$root/var/lib/dpkg/info"
signed='[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]'
if [ -n "${WAGGLE_DEBIAN_MIRROR:-}" ]; then
  printf '%s\n' "$WAGGLE_DEBIAN_MIRROR"/{debian\ bookworm{,-updates},debian-security\ bookworm-security}
else
  # shellcheck disable=SC2016 # apt expands it
  apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE)' 'Created-By: Packages' 'Component: main'
fi | sed -En "s,^(.*) (bookworm|trixie)(-updates|-security)?$,deb $signed \1 bookworm\3 main,p" | sort -u >"$state/sources.list"
if [ ! -s "$state/sources.list" ]; then
  echo "debian_files: apt has no source for Debian here; set WAGGLE_DEBIAN_MIRROR=http://HOST" >&2
  exit 1
fi
: >"$state/status"
apt=(apt-get -qq -o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o "Dir::State=$state"
  -o "Dir::State::lists=$state/lists" -o "Dir::State::status=$state/status" -o "Dir::Cache=$state/cache"
  -o "Dir::Etc::sourcelist=$state/sources.list" -o "Dir::Etc::sourceparts=-" -o Acquire::Languages=none
  -o APT::Sandbox::User=root)
"${apt[@]}" update

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
"${apt[@]}" download "${@:3}"
for package in *.deb; do
  dpkg-deb --vextract "$package" "$root" | sed 's,^\.,,; /\/$/d' >"$root/var/lib/dpkg/info/${package%%_*}.list"
  { dpkg-deb --field "$package" && printf 'Status: install ok installed\n\n'; } >>"$root/var/lib/dpkg/status"
done
