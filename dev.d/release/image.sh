#!/bin/bash
# `./dev image`: build/waggle-image.tar, an OCI archive for `ctr images import`, `kind load image-archive`, `podman load`,
# `skopeo copy oci-archive:...`, and the bill of materials per architecture, build/image/sbom-ARCH.spdx.json.
#   image.sh ARCH=PROGRAMS ...    several make one image for all of them
set -euo pipefail
cd "$(dirname "$0")/../.."
. dev.d/build/toolchain.sh
name=localhost/waggle:$(project_version)
storage=$(mktemp -d "$PWD/.deps/image-XXXXXX")
trap 'rm -rf "$storage"' EXIT
buildah=(buildah --root "$storage/root" --runroot "$storage/run" --storage-driver vfs)
platforms=
for part in "$@"; do
  dev.d/release/image_root.sh "${part%%=*}" "${part#*=}" build/image
  platforms+=,linux/${part%%=*}
done
cp deploy/image/Dockerfile build/image/
"${buildah[@]}" build --quiet --format oci --timestamp "$(git log -1 --format=%ct)" --platform "${platforms#,}" \
  --manifest "$name" --label org.opencontainers.image.title=waggle --label "org.opencontainers.image.version=${name#*:}" \
  --label org.opencontainers.image.licenses=Apache-2.0 build/image >/dev/null
rm -f build/waggle-image.tar
# An archive of one architecture holds an image, not a list of one, which older tools do not read.
if [ $# = 1 ]; then what=(push "$name"); else what=(manifest push --all "$name"); fi
"${buildah[@]}" "${what[@]}" "oci-archive:build/waggle-image.tar:$name" >/dev/null
ls -l build/waggle-image.tar | awk -v name="$name" '{ printf "build/waggle-image.tar: %s, %.1f MB\n", name, $5 / 1e6 }'
